import type { Random } from '../../../src/base/random.ts';

/** The target and method of a fault: SIGKILL, or SIGSTOP followed later by SIGCONT. */
export type FaultKind =
  | 'agent kill'
  | 'agent stop'
  | 'tree kill'
  | 'tree stop'
  | 'knot kill'
  | 'knot stop'
  | 'program kill'
  | 'program stop'
  | 'disk full'
  | 'readers';

export interface Fault {
  readonly kind: FaultKind;
  /** Index of the node. */
  readonly node: number;
  /** A number from 0 to 1 that selects one of the node's containers. */
  readonly pick: number;
  /** How long a stop, a full disk or a crowd of readers lasts. */
  readonly lastsMs: number;
}

/** Relative frequencies. In production, single programs fail most often. */
const weights: Readonly<Record<FaultKind, number>> = {
  'program kill': 20,
  'agent kill': 15,
  'tree kill': 14,
  'knot kill': 12,
  'agent stop': 8,
  'tree stop': 7,
  readers: 7,
  'disk full': 5,
  'knot stop': 4,
  'program stop': 4,
};

const shortestMs = 2_000;
const longestMs = 12_000;

/** Draws the next fault. Always consumes four random numbers, so that a seed gives the same plan everywhere. */
export function drawFault(random: Random, nodes: number, possible: (kind: FaultKind) => boolean): Fault {
  const kinds = (Object.keys(weights) as FaultKind[]).filter(possible);
  const total = kinds.reduce((sum, kind) => sum + weights[kind], 0);
  let at = random() * total;
  const node = Math.floor(random() * nodes);
  const pick = random();
  const lastsMs = Math.round(shortestMs + random() * (longestMs - shortestMs));
  const kind =
    kinds.find((each) => {
      at -= weights[each];
      return at < 0;
    }) ?? 'program kill';
  return { kind, node, pick, lastsMs };
}

/** Pause before the next fault. */
export function pauseMs(random: Random): number {
  return 2_000 + random() * 4_000;
}
