// Boots the guest again and again on one disk, and chooses the moments of the kills.
import type { Random } from '../../../src/base/random.ts';
import { type Activity, activities, type GuestEvent, type Orders } from './events.ts';
import { boot } from './guest.ts';
import { emptyLedger, record } from './ledger.ts';

/** Commits go on during the other targets too. */
export const allTargets = ['commits', ...activities] as const;
export type Target = (typeof allTargets)[number];

export interface SoakOptions {
  readonly dir: string;
  readonly kills: number;
  readonly targets: readonly Target[];
  readonly synchronous: Orders['synchronous'];
  readonly random: Random;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

export interface Outcome {
  /** For each kill after which the guest has recovered, what it struck. */
  readonly struck: readonly (readonly string[])[];
  readonly commits: number;
  readonly broken: readonly string[];
}

const maxBootMs = 1_200_000;
/** The share of kills that wait for the acknowledgement. A missing fsync shows best directly after it. */
const patientShare = 0.25;
/** A database whose last commit is older counts as stopped. */
const committingMs = 3_000;

/** The syncs of one activity can hide a missing one of another, so some rounds have the target alone. */
function drawActivities(target: Target, random: Random): readonly Activity[] {
  if (target === 'commits') return [];
  const isResize = target === 'growth' || target === 'shrinking';
  const others = (['copy', 'growth'] as const).filter((each) => each !== target && !(isResize && each === 'growth'));
  // The guest has one processor, and the others would slow the agent down a lot.
  const share = isResize || target === 'copy' ? 0.5 : 0.15;
  return [target, ...others.filter(() => random() < share)];
}

export async function runSoak(options: SoakOptions): Promise<Outcome> {
  const { dir, kills, targets, synchronous, random, signal, say } = options;
  const struck: (readonly string[])[] = [];
  const tookMs = new Map<Target, number>();
  let [ledger, commits] = [emptyLedger, 0];
  let lastStruck: readonly string[] | null = null;

  /** The last boot only checks. */
  async function round(number: number): Promise<void> {
    const target = targets[number % targets.length] as Target;
    const [share, isPatient, chosen] = [random(), random() < patientShare, drawActivities(target, random)];
    const begunMs = new Map<Activity, number>();
    const startMs = Date.now();
    let [isRecovered, isKilled, isAfter, commitMs] = [false, false, false, 0];
    const timers = [setTimeout(() => onEvent({ kind: 'failed', reason: 'the guest hangs' }), maxBootMs)];

    function kill(): void {
      isKilled = true;
      guest.kill();
    }

    function onEvent(event: GuestEvent): void {
      ledger = record(ledger, event);
      if (ledger.broken.length > 0) kill();
      else if (event.kind === 'commit') {
        if (target === 'commits' && commitMs === 0) timers.push(setTimeout(kill, share * committingMs));
        [commits, commitMs] = [commits + 1, Date.now()];
      } else if (event.kind === 'recovered') {
        isRecovered = true;
        if (lastStruck !== null) struck.push(lastStruck);
        if (number === kills) kill();
      } else if (event.kind === 'begun') {
        begunMs.set(event.work.activity, Date.now());
        const usualMs = tookMs.get(target);
        if (isRecovered && event.work.activity === target && usualMs !== undefined && !isPatient)
          timers.push(setTimeout(kill, share * usualMs));
      } else if (event.kind === 'acknowledged') {
        const { activity } = event.work;
        const isTimed = tookMs.has(activity);
        if (isRecovered || !isTimed) tookMs.set(activity, Date.now() - (begunMs.get(activity) ?? 0));
        // The first one only shows how long it takes.
        if (!isRecovered || activity !== target || !isTimed) return;
        isAfter = true;
        kill();
      }
    }

    const [acknowledged, interrupted] = [Object.values(ledger.acknowledged), Object.values(ledger.running)];
    const guest = boot(dir, { boot: number, synchronous, acknowledged, interrupted, activities: chosen }, onEvent);
    signal.addEventListener('abort', kill);
    await guest.ended.finally(() => timers.forEach(clearTimeout));
    signal.removeEventListener('abort', kill);
    if (!isKilled) ledger = record(ledger, { kind: 'failed', reason: 'the guest has ended by itself' });
    if (number === kills || ledger.broken.length > 0 || signal.aborted) return;
    lastStruck = [
      ...(Date.now() - commitMs < committingMs ? ['during commits'] : []),
      ...activities.filter((each) => ledger.running[each] !== undefined).map((each) => `during a ${each}`),
      ...(isAfter ? [`directly after a ${target}`] : []),
    ];
    say(`kill ${number + 1} after ${Math.round((Date.now() - startMs) / 1000)} s: ${lastStruck.join(', ')}`);
  }

  for (let number = 0; number <= kills && ledger.broken.length === 0 && !signal.aborted; number++) await round(number);
  return { struck, commits, broken: ledger.broken };
}
