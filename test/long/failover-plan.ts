// The 30 faults of failover-faults.test.ts, and the table of their results.

import { seeded } from '../../src/base/random.ts';
import { median } from '../support/median.ts';

/** A `deaf` host receives nothing from the others, and they receive nothing from a `mute` one. */
export type Harm = 'off' | 'cut off' | 'frozen' | 'deaf' | 'mute' | 'cut off from the holder';
export type Operation = 'db upgrade' | 'db restore' | 'hosts drain';

export interface Fault {
  readonly victim: 'holder' | 'receiver';
  readonly harm: Harm;
  /** The victim is made the leader first. Otherwise it is the leader by chance. */
  readonly leads?: true;
  readonly after?: 'a bulk load';
  readonly during?: Operation;
}

export interface PlannedFault extends Fault {
  readonly name: string;
  /** Shifts the fault against the timers of the agents and the steps of an operation. */
  readonly delayMs: number;
}

const kinds: readonly (readonly [count: number, fault: Fault])[] = [
  [2, { victim: 'holder', harm: 'off' }],
  [1, { victim: 'holder', harm: 'off', leads: true }],
  [2, { victim: 'holder', harm: 'off', after: 'a bulk load' }],
  [2, { victim: 'holder', harm: 'cut off' }],
  [1, { victim: 'holder', harm: 'cut off', leads: true }],
  [2, { victim: 'holder', harm: 'frozen' }],
  [1, { victim: 'holder', harm: 'frozen', leads: true }],
  [1, { victim: 'holder', harm: 'deaf' }],
  [1, { victim: 'holder', harm: 'deaf', leads: true }],
  [2, { victim: 'holder', harm: 'mute' }],
  [2, { victim: 'receiver', harm: 'off' }],
  [1, { victim: 'receiver', harm: 'off', leads: true }],
  [2, { victim: 'receiver', harm: 'cut off' }],
  [2, { victim: 'receiver', harm: 'frozen' }],
  [2, { victim: 'receiver', harm: 'cut off from the holder' }],
  [2, { victim: 'holder', harm: 'off', during: 'db upgrade' }],
  [2, { victim: 'holder', harm: 'off', during: 'db restore' }],
  [2, { victim: 'holder', harm: 'off', during: 'hosts drain' }],
];

const maxDelayMs = 2_000;

export function planFaults(seed: number): readonly PlannedFault[] {
  const random = seeded(seed);
  return kinds
    .flatMap(([count, fault]) => Array.from({ length: count }, () => ({ fault, rank: random() })))
    .sort((a, b) => a.rank - b.rank)
    .map(({ fault }, index) => ({
      ...fault,
      name: `fault ${String(index + 1).padStart(2, '0')}: ${describeFault(fault)}`,
      delayMs: Math.floor(random() * maxDelayMs),
    }));
}

function describeFault({ victim, harm, leads, after, during }: Fault): string {
  const words = [
    'the',
    leads && 'leading',
    victim,
    'is',
    harm,
    after && `after ${after}`,
    during && `during ${during}`,
  ];
  return words.filter(Boolean).join(' ');
}

export interface Outcome {
  readonly fault: PlannedFault;
  readonly wasLeader: boolean;
  /** The longest pause of a client on another host than the victim, by the kind of the client. */
  readonly poolMs: number;
  readonly freshMs: number;
  /** From the cut to the last answer that a replaced server gave on its own host. */
  readonly staleMs: number | null;
}

/** As Markdown. */
export function tableOf(outcomes: readonly Outcome[]): string {
  const seconds = (ms: number | null): string => (ms === null ? '' : (ms / 1000).toFixed(1));
  const rows = outcomes.map(({ fault, wasLeader, poolMs, freshMs, staleMs }) => [
    fault.name,
    wasLeader ? 'yes' : 'no',
    ...[poolMs, freshMs, staleMs].map(seconds),
  ]);
  const groups = {
    'all faults': outcomes,
    // An operation has its own pause, in which it stops the database.
    'the holder, without an operation': outcomes.filter(({ fault }) => fault.victim === 'holder' && !fault.during),
    'the receiver': outcomes.filter(({ fault }) => fault.victim === 'receiver'),
    'during an operation': outcomes.filter(({ fault }) => fault.during),
  };
  const sums = Object.entries(groups).flatMap(([name, members]) => {
    const pauses = members.map(({ poolMs, freshMs }) => Math.max(poolMs, freshMs));
    return pauses.length === 0
      ? []
      : [[name, `${pauses.length}`, seconds(median(pauses)), seconds(Math.max(...pauses))]];
  });
  return [
    markdown(['fault', 'leader', 'pause of a pool (s)', 'of new connections (s)', 'old data until (s)'], rows),
    markdown(['pause of the slowest client', 'faults', 'median (s)', 'maximum (s)'], sums),
    'The targets are 15 s in the median, and 20 s at most.\n',
  ].join('\n');
}

function markdown(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = head.map((title, column) => Math.max(title.length, ...rows.map((row) => row[column]?.length ?? 0)));
  return [head, widths.map((width) => '-'.repeat(width)), ...rows]
    .map((row) => `| ${row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(' | ')} |\n`)
    .join('');
}
