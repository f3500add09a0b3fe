import { describe, expect, it } from 'vitest';
import type { Defects, Invariant } from '../../apps/data-model/cluster.ts';
import { edited } from '../../apps/data-model/defects.ts';
import { playPoolSequence } from '../../apps/data-model/pool-sequence.ts';
import { findsViolation, seedBatches } from '../../apps/data-model/seeds.ts';

const twoHolders = 'never two running holders after an automatic failover';
const deletion = 'no data is deleted that exists nowhere else';

describe('volumes with copies under partitions, pauses, clock jumps and leader changes', { timeout: 600_000 }, () => {
  it.each(seedBatches(4, 5))('keep all invariants in the sequences from seed $first', async ({ seeds }) => {
    let failovers = 0;
    for (const seed of seeds) failovers += await playPoolSequence(seed);
    expect(failovers).toBeGreaterThan(0);
  });

  // The number is a seed that finds the defect. It only saves time: if the model changes, the search continues from it.
  it.each<[Invariant, string, number, Defects]>([
    [twoHolders, 'containers ignore the end of their lease', 2, { host: ['ignores leases'] }],
    [twoHolders, 'a leader extends a lease without a majority', 14, { host: ['needs no majority'] }],
    [twoHolders, 'hosts vote for a new lease at once', 62, { host: ['forgets its votes'] }],
    [twoHolders, 'hosts measure a lease by the wall clock', 84, { host: ['votes by the wall clock'] }],
    [twoHolders, 'a failover keeps the lease', 62, edited('volumes', 'before.away and volumes.new_id(round) or ', '')],
    [deletion, 'a returning host drops its folder', 2, { host: ['keeps no diverged snapshot'] }],
    [
      'no lost write',
      'a move promotes the copy from before the stop',
      0,
      edited('transfer', 'sent.phase == moving.phase', 'true', edited('transfer', 'folder.used ~= each.used', 'false')),
    ],
  ])('find a violation of "%s" if %s', async (invariant, _, first, defects) => {
    expect(await findsViolation(invariant, first, (seed) => playPoolSequence(seed, defects))).toBe(true);
  });
});
