// The seeded order of operator actions and faults.
import type { Random } from '../../../src/base/random.ts';

export const faultKinds = ['kill agent', 'kill tree', 'power cut', 'partition'] as const;
export type FaultKind = (typeof faultKinds)[number];

/** A fault may strike while one of these runs. */
const interruptible = ['deploy', 'rename process', 'pass volume', 'rollback', 'restart', 'secret'] as const;

export const stepKinds = [
  ...interruptible,
  ...faultKinds,
  'drop volume',
  'rename volume',
  'drain',
  'move',
  'move back',
  'hide volumes',
  'reinstall',
  'rename host',
  'change key',
] as const;
export type StepKind = (typeof stepKinds)[number];

export interface Step {
  readonly kind: StepKind;
  /** Strikes `delayMs` after the step has begun. */
  readonly fault: FaultKind | null;
  readonly delayMs: number;
  /** How long a fault lasts. */
  readonly lastsMs: number;
  /** The host that the step or its fault affects. */
  readonly target: 'database' | 'leader' | 'other';
  /** From 0 to 1. It selects among the remaining choices of the step. */
  readonly pick: number;
}

const targets: readonly Step['target'][] = ['database', 'database', 'database', 'leader', 'other'];

export function picked<T>(choices: readonly T[], pick: number): T | undefined {
  return choices[Math.floor(pick * choices.length)];
}

/** Each round has every kind once, so that a long run leaves none out. The steps depend only on the seed. */
export function* drawSteps(random: Random, kinds: readonly StepKind[] = stepKinds): Generator<Step, never> {
  for (;;) {
    const round = kinds.map((kind) => ({ kind, order: random() })).sort((a, b) => a.order - b.order);
    for (const { kind } of round) {
      const fault = picked([...faultKinds, ...faultKinds.map(() => null)], random()) ?? null;
      yield {
        kind,
        fault: interruptible.some((each) => each === kind) ? fault : null,
        delayMs: Math.round(random() * 5_000),
        // Some faults end before the cluster reacts, and some outlast the time in which `status` must explain them.
        lastsMs: Math.round(1_000 + random() * 29_000),
        target: picked(targets, random()) ?? 'database',
        pick: random(),
      };
    }
  }
}
