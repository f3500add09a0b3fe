import { expect, it } from 'vitest';
import { type Descendant, hasLeft, maxBranches, nextLineage } from '../../../src/apps/model/lineage.ts';
import { divergencesOn } from '../../../src/apps/storage/model/diverged.ts';
import type { Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { marked } from '../../../src/apps/storage/pool/take.ts';
import type { Part } from '../../../src/apps/storage/replication/contract.ts';
import { leftCopies } from '../../../src/apps/storage/replication/left-copies.ts';

const volume = { id: 'v', generation: 1 };
let count = 0;

/** Each letter is one further snapshot, taken by the keeper of that name. */
function after(from: Descendant | null, keepers: string): Snapshot {
  return [...keepers].reduce(
    (last, keeper) => ({
      id: `s${++count}`,
      atMs: count,
      origin: 'web1',
      volume,
      lineage: nextLineage(volume, last ?? undefined, keeper),
    }),
    from,
  ) as Snapshot;
}

const image = after(null, 'aaa');
const copy = after(image, 'aa');

it.each([
  ['the same snapshot', copy],
  ['the next one', after(copy, 'a')],
  ['one after restarts of the keeper', after(copy, 'abbcd')],
  ['one after more restarts than it lists', after(copy, 'bc'.repeat(maxBranches))],
  ['one of another generation', { ...image, volume: { ...volume, generation: 2 } }],
  ['a later one of version 0.4.0', { id: 'old', volume, atMs: 1e9, origin: 'web1' }],
])('a copy is continued by %s', (_, offered) => {
  expect(hasLeft(offered, copy)).toBe(false);
});

it.each([
  ['has not written since', image],
  ['has taken fewer snapshots', after(image, 'b')],
  ['has taken as many', after(image, 'bb')],
  ['has taken more', after(image, 'bbbbcc')],
  ['has kept its memory', after(image, 'aa')],
  ['was idle since version 0.4.0', { id: 'old', volume, atMs: 0, origin: 'web1' }],
  ['had no snapshot yet', after(null, 'bbbbbbbb')],
])('a copy is left by a host that was reset, and %s', (_, offered) => {
  expect(hasLeft(offered, copy)).toBe(true);
});

it('a reset is noticed if the lost snapshots are from a later start of the keeper', () => {
  expect(hasLeft(after(image, 'cccc'), after(image, 'b'))).toBe(true);
});

it('an earlier generation is a reset only if it comes from the same host', () => {
  const later = { ...copy, volume: { ...volume, generation: 2 } };
  expect(['web1', 'ams1'].map((origin) => hasLeft({ ...image, origin }, later))).toEqual([true, false]);
});

it('the copies of a set are marked together and once, also after an interruption', () => {
  const held = (snapshot: Snapshot): Snapshot => ({ ...snapshot, atMs: 5, marks: [], holds: ['copy 7'] });
  const copies: Record<string, Snapshot> = { 'shop/data': held(copy), 'shop/logs': held(image) };
  const parts = Object.keys(copies).map((name): Part => ({ volume: name, meta: after(image, 'b'), parents: [] }));
  const kept = () =>
    Object.fromEntries(
      Object.entries(copies).map(([name, each]) => [name, { live: null, limitBytes: null, snapshots: [each] }]),
    );
  for (const atMs of [10, 20]) {
    const { volume: name, fork } = leftCopies(parts, kept())[0]!;
    copies[name] = marked(copies[name]!, { reason: 'diverged', fork }, atMs);
  }
  expect(leftCopies(parts, kept())).toEqual([]);
  expect(divergencesOn({ volumes: kept() })).toMatchObject([
    { fork: { isReset: true, atMs: 7 }, parts: [{ snapshot: copy.id, hasWrites: true }, { hasWrites: false }] },
  ]);
});
