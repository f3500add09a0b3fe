import type { World } from './model.ts';

/** Records which nodes could exchange packets in the recent past, which no node can know itself. */
export interface Reach {
  /** Must be called when connections may have changed. */
  moved(): void;
  /** Called at every step. Records the state after a change. */
  look(world: World): void;
  /**
   * The largest number of nodes, including itself, with which this node could communicate in both directions at any
   * time since `sinceMs`.
   */
  maxTalking(index: number, sinceMs: number): number;
  /** Whether there was no partition in the recorded time. */
  wasWhole(): boolean;
  /** Whether two nodes were on the same side of every partition at some time since `sinceMs`. */
  together(a: number, b: number, sinceMs: number): boolean;
  /** The longest time that a packet may have been under way so far. */
  maxDelayMs(): number;
}

interface Moment {
  readonly atMs: number;
  readonly count: number;
}

/** Older states are not needed. */
const keptMs = 60_000;

export function reachOf(): Reach {
  let dirty = true;
  let maxDelayMs = 0;
  let paths = '';
  let pathsMs = 0;
  const talking: Moment[][] = [];
  const sides: { readonly atMs: number; readonly groups: readonly number[] | null }[] = [];

  const look = (world: World): void => {
    if (!dirty) return;
    dirty = false;
    const { net, nodes } = world;
    maxDelayMs = Math.max(maxDelayMs, net.weather.delayMs[1]);
    const groupOf = (index: number): number => net.groups?.[index] ?? 0;
    const hears = (index: number): boolean =>
      nodes[index]?.state !== null && !net.deaf.has(index) && !net.mute.has(index);
    const now = `${[...net.deaf]} ${[...net.mute]} ${[...net.cut]}`;
    if (sides.at(-1)?.groups !== net.groups || now !== paths) pathsMs = world.nowMs();
    paths = now;
    if (sides.at(-1)?.groups !== net.groups) sides.push({ atMs: world.nowMs(), groups: net.groups });
    while ((sides[1]?.atMs ?? Number.POSITIVE_INFINITY) < world.nowMs() - keptMs) sides.shift();
    const talkers = new Map<number, number>();
    for (const { index } of nodes) {
      const group = groupOf(index);
      if (hears(index)) talkers.set(group, (talkers.get(group) ?? 0) + 1);
    }
    const cuts = new Map<number, Set<number>>();
    for (const pair of net.cut) {
      const [from = 0, to = 0] = pair.split('>').map(Number);
      if (from === to || groupOf(from) !== groupOf(to) || !hears(from) || !hears(to)) continue;
      cuts.set(from, (cuts.get(from) ?? new Set()).add(to));
      cuts.set(to, (cuts.get(to) ?? new Set()).add(from));
    }
    for (const { index } of nodes) {
      const group = groupOf(index);
      const count = hears(index) ? (talkers.get(group) ?? 1) - (cuts.get(index)?.size ?? 0) : 1;
      note(talking, index, world.nowMs(), count);
    }
  };

  return {
    moved() {
      dirty = true;
    },
    look,
    // It may have communicated with enough nodes one after another.
    maxTalking: (index, sinceMs) => (pathsMs > sinceMs ? Number.POSITIVE_INFINITY : max(talking[index], sinceMs)),
    wasWhole: () => sides.length === 1 && sides[0]?.groups === null,
    together(a, b, sinceMs) {
      // Without a record of that time, assumes that the nodes could communicate.
      if ((sides[0]?.atMs ?? Number.POSITIVE_INFINITY) > sinceMs) return true;
      return sides.some(({ groups }, number) => {
        const ended = (sides[number + 1]?.atMs ?? Number.POSITIVE_INFINITY) <= sinceMs;
        return !ended && (groups === null || groups[a] === groups[b]);
      });
    },
    maxDelayMs: () => maxDelayMs,
  };
}

function note(all: Moment[][], index: number, atMs: number, count: number): void {
  const own = all[index] ?? [];
  all[index] = own;
  if (own.at(-1)?.count === count) return;
  own.push({ atMs, count });
  while (own.length > 1 && (own[1]?.atMs ?? 0) < atMs - keptMs) own.shift();
}

/**
 * The largest number recorded at or after `sinceMs`. Without a record of that time, assumes that all nodes could
 * communicate.
 */
function max(moments: readonly Moment[] | undefined, sinceMs: number): number {
  let largest = Number.POSITIVE_INFINITY;
  for (const { atMs, count } of moments ?? []) largest = atMs <= sinceMs ? count : Math.max(largest, count);
  return largest;
}
