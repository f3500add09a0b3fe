import { describe, expect, it } from 'vitest';
import {
  deadHosts,
  observationOf,
  type Signs,
  type Watched,
  watchedAfter,
} from '../../src/apps/host/silence/decide.ts';
import type { PathResult } from '../../src/lithos/paths/api.ts';

const signs = (testDoor: PathResult, door?: PathResult, hasRouter = false): Signs => ({
  testDoor,
  doors: new Map(door === undefined ? [] : [[20_000, door]]),
  hasRouter,
  isMember: true,
});

/** The observation after each round. */
function observations(stepMs: number, ...rounds: readonly Signs[]) {
  let watched: Watched | undefined;
  return rounds.map((each, index) => {
    watched = watchedAfter(watched, each, index * stepMs);
    return watched && observationOf(watched, index * stepMs);
  });
}
const presences = (stepMs: number, ...rounds: readonly Signs[]) =>
  observations(stepMs, ...rounds).map((each) => each?.presence);

describe('the tests of a host whose agent is silent', () => {
  it.each([
    ['a dead host', signs('dropped'), 'absent'],
    ['a stopped agent', signs('open'), 'serving'],
    ['a stopped agent and tree', signs('refused', 'open'), 'serving'],
    ['a host whose containers have ended', signs('refused', 'refused'), 'absent'],
    ['a blocked tunnel', signs('dropped', undefined, true), 'running'],
    ['a busy host', signs('unclear'), 'serving'],
    ['a host from the schedule of a backup', { ...signs('refused'), isMember: false }, 'absent'],
  ] as const)('judge %s in the first round', (_, found, presence) => {
    expect(presences(1_000, found)).toEqual([presence]);
  });

  it('need two failures in a row to give up a host that has served', () => {
    const [open, dropped] = [signs('open'), signs('dropped')];
    expect(presences(1_000, open, dropped, open, dropped, dropped, open)).toEqual(
      'serving serving serving serving absent serving'.split(' '),
    );
  });

  it('give up a hung host whose kernel still accepts connections, unless its router answers', () => {
    const [hung, slow] = [signs('unclear'), signs('unclear', undefined, true)];
    expect(presences(6_000, hung, hung, hung, hung)).toEqual('serving serving serving running'.split(' '));
    expect(presences(6_000, slow, slow, slow, slow).at(-1)).toBe('serving');
  });

  it('wait a minute for a tree that restarts, if there is no door to test', () => {
    const refused = signs('refused');
    expect(presences(30_000, refused, refused, refused, refused, refused)).toEqual(
      'serving serving serving absent absent'.split(' '),
    );
    expect(presences(1_000, signs('dropped'), refused)).toEqual(['absent', 'absent']);
  });

  it('report a door as shut only if its program does not start again', () => {
    const [open, shut] = [signs('open', 'open'), signs('open', 'refused')];
    const found = observations(8_000, open, shut, open, shut, shut, shut).map((each) => each?.doors?.[20_000]);
    expect(found).toEqual([true, undefined, true, undefined, undefined, false]);
  });
});

it('doors omit the hosts that do not serve, also those that the agent has never heard', () => {
  const members = [
    ...['silent', 'lost', 'untested', 'reinstalled'].map((hostname) => ({ hostname, liveness: 'dead' }) as const),
    { hostname: 'reinstalled', liveness: 'alive' } as const,
  ];
  const absences = new Map([
    ['silent', 'serving'],
    ['lost', 'running'],
    ['untested', 'untested'],
    ['never heard', 'absent'],
    ['not heard yet', 'untested'],
  ] as const);
  expect(deadHosts(members, absences)).toEqual(['lost', 'untested', 'never heard']);
});
