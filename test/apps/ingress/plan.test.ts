import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Readiness } from '../../../src/apps/router/readiness.ts';
import { changeOf, choiceOf } from '../../../src/features/ingress/dns/plan.ts';
import { healthAfter, unknownHealth } from '../../../src/features/ingress/dns/router-health.ts';

describe('the health of a router', () => {
  const readinessOf: Record<string, Readiness> = { '+': 'ready', '-': 'down', x: 'down', d: 'drained' };

  /** One probe for each 3 s. With `x`, gossip has lost the host too. Returns the first letter of each state. */
  function statesOf(probes: string): string {
    let health = unknownHealth;
    return probes.replace(/./g, (letter, at: number) => {
      health = healthAfter(health, { readiness: readinessOf[letter] ?? 'down', isLost: letter === 'x' }, 3_000 * at);
      return health.state.slice(0, 1);
    });
  }

  it.each([
    ['survives two failures', '+--+++', 'iiiiii'],
    ['is out after three, and returns after 9 s', '+---++++', 'iiiooooi'],
    ['is out if it fails often, but never for long', '+-+-+-', 'iiiiio'],
    ['is out at once if gossip agrees', '+x', 'io'],
    ['is out at once when drained', '+d++++', 'iooooi'],
    ['is left as DNS has it until its failures last', '---', 'uuo'],
  ])('%s', (_, probes, states) => expect(statesOf(probes)).toBe(states));

  it('waits a minute after the second drop, and two after the third', () => {
    const outages = statesOf(`+x${'+'.repeat(5)}x${'+'.repeat(25)}x${'+'.repeat(45)}`).match(/o+/g);
    expect(outages?.map(({ length }) => 3 * (length - 1))).toEqual([9, 60, 120]);
  });

  it('does not count a reboot during a drain as a drop', () => {
    expect(statesOf('+dxxd++++dxxd++++')).toBe('ioooooooioooooooi');
  });
});

describe('the records of a name', () => {
  const [a, b, c, six, foreign] = ['192.0.2.1', '192.0.2.2', '192.0.2.3', '2001:db8::1', '198.51.100.9'];
  const owned = new Map([a, b, c, six].map((ip) => [ip, true]));
  const wantedOf = (listed: string[], serving: string[], undecided: string[] = []) =>
    changeOf(
      listed.map((address) => ({ address, ttl: 60 })),
      { choice: { serving, undecided }, owned, ttl: 60 },
    ).wanted.map(({ address }) => address);

  it('prefer steady routers, then flapping ones, then drained ones', () => {
    const steady = { state: 'in', readiness: 'ready', addresses: [a] } as const;
    const flapping = { state: 'out', readiness: 'ready', addresses: [b] } as const;
    const drained = { state: 'out', readiness: 'drained', addresses: [c] } as const;
    expect(
      [[steady, flapping, drained], [flapping, drained], [drained], []].map((all) => choiceOf(all).serving),
    ).toEqual([[a], [b], [c], []]);
  });

  it('take IPv4 from a drained router if the ready ones lack it', () => {
    const drained = { state: 'out', readiness: 'drained', addresses: [c] } as const;
    expect(choiceOf([{ state: 'in', readiness: 'ready', addresses: [six] }, drained]).serving).toEqual([six, c]);
  });

  it('stay if no router is ready', () => expect(wantedOf([a, b, six], [])).toEqual([a, b, six]));
  it('keep an undecided router, but do not gain one', () => expect(wantedOf([a, b], [a], [b, c])).toEqual([a, b]));
  it('lose their last IPv6 address if IPv4 serves', () => expect(wantedOf([a, six], [b])).toEqual([b]));
  it('keep their last IPv4 address although IPv6 serves', () => expect(wantedOf([a], [six])).toEqual([six, a]));

  it('never lose their last address or a foreign one, and are stable', async () => {
    const some = (...all: string[]) => fc.subarray(all);
    await fc.assert(
      fc.property(some(a, b, c, six, foreign), some(a, b, c, six), some(a, b, c, six), (listed, serving, undecided) => {
        const options = { choice: { serving, undecided }, owned, ttl: 60 };
        const change = changeOf(
          listed.map((address) => ({ address, ttl: 300 })),
          options,
        );
        expect([...change.removed, ...change.retimed].map(({ address }) => address)).not.toContain(foreign);
        if (listed.some((ip) => owned.has(ip))) expect(change.wanted).not.toEqual([]);
        expect(changeOf([...change.wanted, ...change.foreign], options)).toMatchObject({
          added: [],
          removed: [],
          retimed: [],
        });
      }),
    );
  });
});
