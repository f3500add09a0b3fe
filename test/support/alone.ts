import { missingPrograms } from './skipped.ts';

/**
 * The words that run a cluster on loopback addresses apart from other tests. Its agents would otherwise read the metrics
 * of all processes on the machine, and it would choose ports that other tests have reserved. Only root can create the
 * namespaces. The shell collects the processes whose parents have ended.
 */
export function alone(): readonly string[] {
  if (process.getuid?.() !== 0 || missingPrograms('ip', 'unshare') !== null) return [];
  const namespaces = ['--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
  return ['unshare', ...namespaces, 'sh', '-c', 'ip link set lo up && "$0" "$@"; exit $?'];
}
