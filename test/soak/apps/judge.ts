// Decides from what a soak of apps has observed whether the promises were kept. Times count from its start.
import type { Problem } from '../../../src/agent/problems/problem.ts';
import type { AppView, IdleVolumeView } from '../../../src/apps/model/api.ts';

export interface Write {
  readonly id: number;
  /** When the answer or the error arrived. */
  readonly atMs: number;
  /** Null: it was acknowledged. */
  readonly failure: string | null;
}

/** All rows of the database. */
export interface Read {
  /** When the request was sent. */
  readonly atMs: number;
  readonly ids: readonly number[];
}

/** One run of `stellwerk status`. */
export interface Status {
  readonly atMs: number;
  /** What it said that explains a failing app. */
  readonly reasons: readonly string[];
}

/** Each list is in order of time. */
export interface History {
  readonly writes: readonly Write[];
  readonly reads: readonly Read[];
  readonly statuses: readonly Status[];
}

export interface Verdict {
  readonly acknowledged: number;
  readonly failed: number;
  readonly outages: number;
  readonly longestOutageMs: number;
  /** The longest time in which writes failed and `status` gave no reason. */
  readonly longestSilenceMs: number;
  readonly broken: readonly string[];
}

/** Most problems are reported after 10 s, and a host counts as lost after a few more. */
export const allowedSilenceMs = 20_000;
/** Failures that are closer belong to one outage, also if other writes succeed between them. */
export const outageGapMs = 6_000;

export function judge({ writes, reads, statuses }: History): Verdict {
  const acknowledged = writes.filter(({ failure }) => failure === null);
  const outages = outagesOf(writes);
  const silences = outages.map((outage) => ({ ...longestSilence(outage, statuses), failure: outage.failure }));
  const unexplained = silences
    .filter((silence) => lengthOf(silence) > allowedSilenceMs)
    .map(
      ({ fromMs, toMs, failure }) =>
        `from ${seconds(fromMs)} to ${seconds(toMs)} writes failed (${failure}), and status gave no reason`,
    );
  return {
    acknowledged: acknowledged.length,
    failed: writes.length - acknowledged.length,
    outages: outages.length,
    longestOutageMs: Math.max(0, ...outages.map(lengthOf)),
    longestSilenceMs: Math.max(0, ...silences.map(lengthOf)),
    broken: [...losses(acknowledged, reads), ...unexplained],
  };
}

/** Each lost write is reported once, at the first read that lacks it. */
function losses(acknowledged: readonly Write[], reads: readonly Read[]): readonly string[] {
  if (acknowledged.length === 0) return ['no write was acknowledged'];
  const reported = new Set<number>();
  const lost = reads.flatMap(({ atMs, ids }) => {
    const present = new Set(ids);
    const missing = acknowledged.filter(
      (write) => write.atMs < atMs && !present.has(write.id) && !reported.has(write.id),
    );
    const [first] = missing;
    if (first === undefined) return [];
    for (const { id } of missing) reported.add(id);
    const example = `the first is ${first.id} of ${seconds(first.atMs)}`;
    return [`at ${seconds(atMs)} the database lacked ${missing.length} of the acknowledged writes; ${example}`];
  });
  const lastReadMs = reads.at(-1)?.atMs ?? 0;
  const unread = acknowledged.filter(({ atMs }) => atMs >= lastReadMs).length;
  return unread === 0 ? lost : [...lost, `${unread} of the acknowledged writes could not be read back`];
}

interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

function lengthOf({ fromMs, toMs }: Period): number {
  return toMs - fromMs;
}

function outagesOf(writes: readonly Write[]): readonly (Period & { readonly failure: string })[] {
  const outages: { fromMs: number; toMs: number; failure: string }[] = [];
  for (const { atMs, failure } of writes) {
    if (failure === null) continue;
    const last = outages.at(-1);
    if (last !== undefined && atMs - last.toMs < outageGapMs) Object.assign(last, { toMs: atMs, failure });
    else outages.push({ fromMs: atMs, toMs: atMs, failure });
  }
  return outages;
}

function longestSilence({ fromMs, toMs }: Period, statuses: readonly Status[]): Period {
  const explained = statuses.filter(({ atMs, reasons }) => reasons.length > 0 && atMs > fromMs && atMs < toMs);
  const marks = [fromMs, ...explained.map(({ atMs }) => atMs), toMs];
  return marks
    .slice(1)
    .map((end, index) => ({ fromMs: marks[index] ?? end, toMs: end }))
    .reduce((longest, each) => (lengthOf(each) > lengthOf(longest) ? each : longest));
}

/** The part of `stellwerk status --json` that the soak reads. */
export interface StatusOutput {
  readonly problems: readonly Pick<Problem, 'kind' | 'message'>[];
  readonly apps: readonly Pick<AppView, 'processes' | 'updates'>[];
  readonly idleVolumes?: readonly Pick<IdleVolumeView, 'name' | 'kind'>[];
}

/**
 * Problems that stay for a while without stopping an app. They must not excuse an outage. The hosts share one kernel, so
 * other programs on the machine can cause some of them.
 */
const harmlessKinds = [
  'instance-killed',
  'oom-kills',
  'disk-full',
  'memory-low',
  'clock-difference',
  'app-errors',
  'app-slow',
];

/** `volume` is the name of the volume with the database. */
export function reasonsIn({ problems, apps, idleVolumes = [] }: StatusOutput, volume: string): readonly string[] {
  const ofApps = apps.flatMap(({ processes, updates: [update] }) => [
    ...(update?.outcome === 'running' ? [`r${update.release} is being deployed`] : []),
    ...processes.flatMap(({ name, ready, wanted }) =>
      ready < wanted || wanted === 0 ? [`${name} has ${ready} of ${wanted} instances`] : [],
    ),
  ]);
  const isUnused = idleVolumes.some(({ name, kind }) => name === volume && kind === 'unused');
  const serious = problems.filter(({ kind }) => !harmlessKinds.includes(kind));
  return [
    ...serious.map(({ kind, message }) => `${kind}: ${message}`),
    ...ofApps,
    ...(isUnused ? [`${volume} is unused`] : []),
  ];
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
