import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { bootClockMs, extendLeases, leaseWords, parseLeaseEnds } from '../../src/lithos/tree/leases.ts';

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

  it.each([{ wall: Date.now() }, { '../a': 1 }, { a: '1' }])('is refused as %j', (ends) => {
    expect(() => parseLeaseEnds(ends)).toThrow('milliseconds since the boot');
  });
});
