import type { FaultKind } from './faults.ts';
import type { Look } from './look.ts';

/** A fault that was injected. */
export interface DoneFault {
  readonly atMs: number;
  readonly kind: FaultKind;
  readonly node: string;
  /** The affected container. Null for an agent, a tree or a disk. */
  readonly container: string | null;
  readonly lastsMs: number;
}

export interface Verdict {
  readonly faults: number;
  /** The time from each fault to the first sample in the desired state. */
  readonly healing: readonly Healing[];
  /** Descriptions of violated guarantees. */
  readonly broken: readonly string[];
}

export interface Healing {
  readonly kind: FaultKind | 'all';
  readonly count: number;
  readonly medianMs: number;
  readonly worstMs: number;
}

/** A sample may span the exit of a program and the start of its successor. */
const longestDoubledMs = 2_000;
/** A restart within this time is attributed to a fault on the container. Covers a stop and the backoff. */
const explainedForMs = 40_000;
/** The time allowed for an election after a fault that can depose the leader. */
const electionMs = 20_000;

/** Exactly the wanted containers run, each once. */
export function runsAsWanted({ wanted, programs }: Look): boolean {
  if (wanted.length === 0 || programs.size !== wanted.length) return false;
  return wanted.every((name) => programs.get(name)?.length === 1);
}

/** All `nodes` agents answer and agree, and exactly the wanted containers run. */
export function isHealthy(look: Look, nodes: number): boolean {
  const { agents } = look;
  const [first] = agents;
  if (first === undefined || agents.length !== nodes || first.leader === null) return false;
  const agree = agents.every(({ leader, schedule }) => leader === first.leader && schedule === first.schedule);
  return (
    agree &&
    agents.every(({ settled }) => settled) &&
    agents.filter(({ leads }) => leads).length === 1 &&
    runsAsWanted(look)
  );
}

/** Describes why the cluster is unhealthy. */
export function whatIsWrong({ wanted, programs, agents }: Look, nodes: number): string {
  const missing = wanted.filter((name) => !programs.has(name));
  const extra = [...programs.keys()].filter((name) => !wanted.includes(name));
  const reasons = [
    ...(wanted.length === 0 ? ['no schedule is known'] : []),
    ...(missing.length > 0 ? [`not running: ${missing.join(', ')}`] : []),
    ...(extra.length > 0 ? [`running, but not wanted: ${extra.join(', ')}`] : []),
    ...(agents.length < nodes ? [`${agents.length} of ${nodes} agents answer`] : []),
    ...agents.filter(({ settled }) => !settled).map(({ node }) => `${node} has not rendered its schedule`),
    ...(new Set(agents.map(({ leader }) => leader)).size > 1 ? ['the agents see different leaders'] : []),
  ];
  return reasons.join('; ') || 'the agents do not agree on a schedule yet';
}

export function judge(looks: readonly Look[], faults: readonly DoneFault[]): Verdict {
  const healed = faults.flatMap((fault) => {
    const after = looks.find((look) => look.atMs > fault.atMs + 300 && runsAsWanted(look));
    return after === undefined ? [] : [{ kind: fault.kind, ms: after.atMs - fault.atMs }];
  });
  const kinds = [...new Set(healed.map(({ kind }) => kind))].sort();
  const times = (kind: FaultKind | 'all') =>
    healed.flatMap((each) => (kind === 'all' || each.kind === kind ? [each.ms] : []));
  return {
    faults: faults.length,
    healing: healed.length === 0 ? [] : [...kinds, 'all' as const].map((kind) => healing(kind, times(kind))),
    broken: [
      ...doubled(looks),
      ...twoLeaders(looks),
      ...unexplainedRestarts(looks, faults),
      ...lostToReaders(looks, faults),
    ],
  };
}

function healing(kind: Healing['kind'], times: readonly number[]): Healing {
  const sorted = times.toSorted((a, b) => a - b);
  return { kind, count: sorted.length, medianMs: sorted[sorted.length >> 1] ?? 0, worstMs: sorted.at(-1) ?? 0 };
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

function doubled(looks: readonly Look[]): readonly string[] {
  const since = new Map<string, number>();
  const told = new Set<string>();
  for (const { atMs, programs } of looks) {
    for (const name of since.keys()) if ((programs.get(name)?.length ?? 0) < 2) since.delete(name);
    for (const [name, pids] of programs) {
      if (pids.length < 2) continue;
      const start = since.get(name) ?? atMs;
      since.set(name, start);
      if (atMs - start > longestDoubledMs) told.add(`${name} ran twice from ${seconds(start)} on`);
    }
  }
  return [...told];
}

function twoLeaders(looks: readonly Look[]): readonly string[] {
  const leaders = new Map<number, string>();
  const told = new Set<string>();
  for (const { atMs, agents } of looks) {
    for (const { node, leads, epoch } of agents) {
      if (!leads) continue;
      const other = leaders.get(epoch) ?? node;
      leaders.set(epoch, other);
      if (other !== node) told.add(`${other} and ${node} both led epoch ${epoch} (${seconds(atMs)})`);
    }
  }
  return [...told];
}

/** A container may restart only after a fault hit it, or when the schedule added it again. */
function unexplainedRestarts(looks: readonly Look[], faults: readonly DoneFault[]): readonly string[] {
  const before = new Map<string, number>();
  const told: string[] = [];
  for (const { atMs, programs, wanted } of looks) {
    for (const name of before.keys()) if (!wanted.includes(name)) before.delete(name);
    for (const [name, [pid, ...more]] of programs) {
      if (pid === undefined || more.length > 0) continue;
      const last = before.get(name);
      before.set(name, pid);
      if (last === undefined || last === pid) continue;
      const explained = faults.some(
        (fault) => fault.container === name && fault.atMs <= atMs && atMs - fault.atMs < explainedForMs,
      );
      if (!explained) told.push(`${name} was restarted without a fault that hit it (${seconds(atMs)})`);
    }
  }
  return told;
}

/** Read load alone must never cause a change of leader. */
function lostToReaders(looks: readonly Look[], faults: readonly DoneFault[]): readonly string[] {
  const mayElect = (fault: DoneFault): boolean => /^(agent|disk)/.test(fault.kind);
  return faults.flatMap((crowd) => {
    if (crowd.kind !== 'readers') return [];
    const endMs = crowd.atMs + crowd.lastsMs;
    const others = faults.some(
      (fault) => mayElect(fault) && fault.atMs <= endMs && fault.atMs + fault.lastsMs + electionMs > crowd.atMs,
    );
    if (others) return [];
    const epochs = looks
      .filter(({ atMs }) => atMs >= crowd.atMs && atMs <= endMs)
      .flatMap(({ agents }) => agents.map(({ epoch }) => epoch));
    const [first, last] = [Math.min(...epochs), Math.max(...epochs)];
    return epochs.length === 0 || first === last
      ? []
      : [`readers of ${crowd.node} cost the leader its leadership: epoch ${first} to ${last} (${seconds(crowd.atMs)})`];
  });
}
