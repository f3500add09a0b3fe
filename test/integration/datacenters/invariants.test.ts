import { describe, expect, test } from 'vitest';
import { brokenCopies } from '../../../src/sim/datacenters/broken.ts';
import { type Fault, minuteMs, type Scenario } from '../../../src/sim/datacenters/faults.ts';
import { play, playAndCompare } from '../../../src/sim/datacenters/run.ts';
import { playSeeds } from '../../../src/sim/datacenters/seeds.ts';
import { isThorough } from '../../support/thorough.ts';

const at = (site: string, minutes: number, forMinutes: number) => ({
  site,
  atMs: minutes * minuteMs,
  forMs: forMinutes * minuteMs,
});
const two = (...faults: Fault[]): Scenario => ({ seed: 1, sites: { fra: 3, ams: 1 }, isUsed: false, faults });
const three = (...faults: Fault[]): Scenario => ({ ...two(...faults), sites: { fra: 1, ams: 1, nyc: 1 } });
const cut = (forMinutes: number, isOneWay = false): Fault => ({
  ...at('fra', 3, forMinutes),
  kind: 'cut',
  to: 'ams',
  isOneWay,
});
const peak = (site: string, minutes = 1, wanted = 90): Fault => ({ ...at(site, minutes, 4), kind: 'load', wanted });
const loss = two({ ...at('ams', 3, 4), kind: 'power', spreadMs: 8_000 });
const kill = (site: string, minutes: number): Fault => ({ ...at(site, minutes, 0.2), kind: 'kill', when: 'now' });

/** A report of the old leader is repeated by TCP after the new leader has sent one. */
const lateReport = (second: number): Fault[] => [
  { site: 'fra', kind: 'cut', to: 'ams', isOneWay: true, atMs: second * 1000, forMs: 3_500 },
  { site: 'fra', kind: 'kill', when: 'now', atMs: second * 1000 + 1_000, forMs: 10_000 },
];

const cases: readonly (readonly [keyof typeof brokenCopies, number, Scenario])[] = [
  ['letsThemVote', 1, two()],
  ['hearingIsEnough', 2, two(cut(0.9, true))],
  ['losesAtOnce', 3, two(cut(0.5))],
  ['believesItselfAlone', 3, three(cut(2))],
  ['trustsTheirClock', 4, two(cut(1.5))],
  ['takesOldReports', 5, two(...[62, 93, 124, 155, 186].flatMap(lateReport))],
  ['lendsForEver', 6, { ...two(peak('fra')), sites: { fra: 1, ams: 1 }, isUsed: true }],
  ['promisesTwice', 7, three(peak('fra'), peak('ams'))],
  ['lendsTheLast', 7, two(peak('fra'), peak('ams', 3, 50))],
  ['waitsForTheLost', 8, loss],
  ['stopsBeforeStart', 9, loss],
  ['forgetsVerdicts', 10, two({ ...at('ams', 2, 20), kind: 'flap' })],
  ['startsAllAtOnce', 11, loss],
  ['asksAnew', 12, two(peak('fra'), kill('fra', 3))],
  ['tellsEverything', 14, two({ ...at('fra', 1, 1.5), kind: 'chatter' })],
  ['neverDialsAgain', 15, two(cut(0.5))],
];

describe('the invariants of linked data centres', () => {
  test.each(cases)('%s violates invariant %i, and the product does not', (name, invariant, scenario) => {
    const run = (copy = {}) => ([1, 4].includes(invariant) ? playAndCompare(scenario, copy) : play(scenario, { copy }));
    expect(() => run(brokenCopies[name]())).toThrow(new RegExp(`^invariant ${invariant} `));
    expect(run().rounds).toBeGreaterThan(50);
  });

  test.each(isThorough ? [1, 2, 3, 4] : [1])('hold for the random plan %i', (seed) => {
    const lines: string[] = [];
    expect(
      playSeeds(seed, seed + 1, { from: 2, to: 4 }, (line) => lines.push(line)),
      lines.join('\n'),
    ).toBe(0);
  });
});
