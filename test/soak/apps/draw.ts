// The seeded order of operator actions and faults.
import type { Random } from '../../../src/base/random.ts';

export const faultKinds = [
  ...(['kill agent', 'stop agent', 'freeze agent', 'kill tree', 'damaged schedule', 'reboot without agent'] as const),
  ...(['blocked tunnel', 'one-way tunnel', 'forward rule', 'pulled cable', 'power cut'] as const),
  ...(['freeze nginx', 'freeze wireguard', 'freeze keeper', 'many streams'] as const),
] as const;
export type FaultKind = (typeof faultKinds)[number];

/** A fault may strike while one of these runs. */
const interruptible = ['deploy', 'rename process', 'pass volume', 'rollback', 'restart', 'secret', 'promote'] as const;

export const volumeKinds = [
  ...(['move', 'restore', 'shutdown', 'flip bit', 'fill pool', 'destroy holder', 'destroy copy'] as const),
  ...(['move by hand', 'move back', 'hide volumes', 'reinstall', 'reset holder', 'clone holder'] as const),
] as const;
export type VolumeKind = (typeof volumeKinds)[number];

/** A run with any of these has a second site and a floating address. */
export const siteKinds = ['switch site', 'lose site', 'load dump', 'lose address'] as const;
export type SiteKind = (typeof siteKinds)[number];

export const stepKinds = [
  ...interruptible,
  ...faultKinds,
  ...volumeKinds,
  ...siteKinds,
  ...(['drop volume', 'rename volume', 'drain', 'rename host', 'change key', 'remove person', 'suspend job'] as const),
] as const;
export type StepKind = (typeof stepKinds)[number];

/** `database` is the host of the volume of PostgreSQL. */
export type Target = 'database' | 'leader' | 'other';

export interface Step {
  readonly kind: StepKind;
  /** The host that the step affects. */
  readonly target: Target;
  /** Strikes `delayMs` after the step has begun. If the step is a fault too, there are two at a time. */
  readonly fault: FaultKind | null;
  readonly faultTarget: Target;
  readonly delayMs: number;
  /** How long a fault lasts. */
  readonly lastsMs: number;
  /** Before the faults are mended, the operator does what `status` advises. */
  readonly followsAdvice: boolean;
  /** The subject of a step that can concern either database. */
  readonly database: 'ledger' | 'notes';
  /** From 0 to 1. It selects among the remaining choices of the step. */
  readonly pick: number;
}

const targets: readonly Target[] = ['database', 'database', 'leader', 'other'];

export function picked<T>(choices: readonly T[], pick: number): T | undefined {
  return choices[Math.floor(pick * choices.length)];
}

export function isFault(kind: StepKind): kind is FaultKind {
  return faultKinds.some((each) => each === kind);
}

/**
 * Each round has every kind once, so that a long run leaves none out. Further faults are among `kinds` too. The steps
 * depend only on the seed and on `kinds`.
 */
export function* drawSteps(random: Random, kinds: readonly StepKind[] = stepKinds): Generator<Step, never> {
  for (;;) {
    const round = kinds.map((kind) => ({ kind, order: random() })).sort((a, b) => a.order - b.order);
    for (const { kind } of round) {
      const others = kinds.filter(isFault).filter((each) => each !== kind);
      const fault = picked([...others, ...others.map(() => null)], random()) ?? null;
      yield {
        kind,
        target: picked(targets, random()) ?? 'database',
        fault: isFault(kind) || interruptible.some((each) => each === kind) ? fault : null,
        faultTarget: picked(targets, random()) ?? 'database',
        delayMs: Math.round(random() * 5_000),
        // Some faults end before the cluster reacts. Most outlast the time in which it must avoid and explain them.
        lastsMs: Math.round(random() < 0.25 ? 1_000 + random() * 14_000 : 25_000 + random() * 20_000),
        followsAdvice: random() < 0.6,
        database: random() < 0.5 ? 'ledger' : 'notes',
        pick: random(),
      };
    }
  }
}
