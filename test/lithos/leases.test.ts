import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { parse } from '../../src/base/schema.ts';
import { bootClockMs, extendLeases, leaseWords } from '../../src/lithos/tree/leases.ts';
import { leaseEnds } from '../../src/lithos/tree/messages.ts';

const dir = mkdtempSync(join(tmpdir(), 'leases-'));
afterAll(() => rmSync(dir, { recursive: true }));

const wordsFor = (lease: string | undefined) =>
  leaseWords(dir, { volumes: [{ path: '/data', isExclusive: true, expected: { id: 'a', generation: 1, lease } }] });

describe('the lease of a volume', () => {
  it('is needed only if the process config names it', () => {
    expect(wordsFor(undefined)).toEqual([]);
    expect(() => wordsFor('unknown')).toThrow('the volume /data has no lease');
  });

  it('allows no start after its end', () => {
    extendLeases(dir, { ended: bootClockMs() });
    expect(() => wordsFor('ended')).toThrow('has no lease');
  });

  it('is not shortened by a late answer', () => {
    const endMs = bootClockMs() + 60_000;
    extendLeases(dir, { long: endMs });
    extendLeases(dir, { long: endMs - 1_000 });
    expect(readFileSync(wordsFor('long')[1]!, 'utf8')).toBe(`${endMs}\n`);
  });

  it.each([
    [{ wall: Date.now() }, 'milliseconds since the boot'],
    [{ '../a': 1 }, 'the id of a volume'],
    [{ a: '1' }, 'milliseconds since the boot'],
  ])('is refused as %j', (ends, message) => {
    expect(() => parse(leaseEnds, ends)).toThrow(message);
  });
});
