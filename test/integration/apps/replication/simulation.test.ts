import { describe, expect, it } from 'vitest';
import { mistakes, providerMistakes } from '../../../apps/replication/broken.ts';
import { runProvider } from '../../../apps/replication/provider.ts';
import { runCluster } from '../../../apps/replication/run.ts';
import { isThorough } from '../../../support/thorough.ts';

const seeds = isThorough ? 1_000 : 20;

describe('copies and leases under lost messages, partitions, restarts and full disks', { timeout: 3_600_000 }, () => {
  it(`keep all invariants with ${seeds} seeds`, async () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= seeds; seed++) {
      const { violations, counts, story } = await runCluster(seed);
      expect(violations, [`seed ${seed}`, ...story].join('\n')).toEqual([]);
      for (const what of counts.keys()) seen.add(what);
    }
    expect([...seen].sort()).toEqual([
      'failed move',
      'failover',
      'full disk',
      'full stream',
      'incremental stream',
      'lost answer',
      'lost request',
      'move',
      'repeated request',
      'resumed stream',
      'tar stream',
    ]);
  });

  it('do the same again with the same seed', async () => {
    expect(await runCluster(6)).toEqual(await runCluster(6));
  });

  it.each(mistakes.map((each) => [each.breaks, each.name, each] as const))(
    'violate "%s" if %s',
    async (breaks, _, mistake) => {
      let isFound = false;
      for (let seed = mistake.seed; seed < mistake.seed + 50 && !isFound; seed++)
        isFound = (await runCluster(seed, mistake)).violations.some(({ invariant }) => invariant === breaks);
      expect(isFound).toBe(true);
    },
  );
});

describe('copies after a reset or a clone of their holder', { timeout: 3_600_000 }, () => {
  it(`keep all invariants with ${seeds} seeds`, async () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= seeds; seed++) {
      const { violations, counts } = await runProvider(seed);
      expect(violations, `seed ${seed}`).toEqual([]);
      for (const what of counts.keys()) if (/^(?:reset|clone)/.test(what)) seen.add(what);
    }
    expect(seen.size).toBe(4);
  });

  it.each(providerMistakes.map((each) => [each.breaks, each.name, each] as const))(
    'violate "%s" if %s',
    async (breaks, _, mistake) => {
      let isFound = false;
      for (let seed = mistake.seed; seed < mistake.seed + 20 && !isFound; seed++)
        isFound = (await runProvider(seed, mistake)).violations.some(({ invariant }) => invariant === breaks);
      expect(isFound).toBe(true);
    },
  );
});
