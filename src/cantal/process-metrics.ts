import type { Labels } from './query/dataset.ts';

/**
 * Metrics of single processes. Each new process gives new names, so a database that keeps names for months gets them
 * only on request.
 */
const processMetrics: ReadonlySet<string> = new Set([
  ...['vsize', 'rss', 'swap', 'num_threads', 'num_fds', 'user_time', 'system_time', 'read_bytes', 'write_bytes'],
  ...['voluntary_ctxt_switches', 'nonvoluntary_ctxt_switches', 'oom_score'],
]);

const processLabels: ReadonlySet<string> = new Set(['metric', 'pid', 'cgroup', 'container', 'runtime']);

/** Whether this is the kernel's metric of a single process. Metrics that programs export have other names. */
export function ofProcess(labels: Labels): boolean {
  if (labels.pid === undefined || !processMetrics.has(labels.metric ?? '')) return false;
  return Object.keys(labels).every((name) => processLabels.has(name));
}
