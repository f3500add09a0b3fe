import { describe, expect, it } from 'vitest';
import { durabilityMistakes } from '../../../apps/replication/broken.ts';
import { runDurable } from '../../../apps/replication/durable.ts';
import { isThorough } from '../../../support/thorough.ts';

const seeds = isThorough ? 1_000 : 20;

describe('durability under partitions, lost receivers and holders, and changes of leader', {
  timeout: 3_600_000,
}, () => {
  it(`keeps all invariants with ${seeds} seeds`, async () => {
    const seen = new Set<string>();
    for (let seed = 1; seed <= seeds; seed++) {
      const { violations, counts, story } = await runDurable(seed);
      expect(violations, [`seed ${seed}`, ...story].join('\n')).toEqual([]);
      for (const what of counts.keys()) seen.add(what);
    }
    expect([...seen]).toEqual(
      expect.arrayContaining([
        'whole failover',
        'failover taken back',
        'fenced server',
        'move',
        'received commit',
        'unprotected commit',
      ]),
    );
  });

  it.each(durabilityMistakes.map((each) => [each.breaks, each.name, each] as const))(
    'violates "%s" if %s',
    async (breaks, _, mistake) => {
      let isFound = false;
      for (let seed = mistake.seed; seed < mistake.seed + 200 && !isFound; seed++)
        isFound = (await runDurable(seed, mistake)).violations.some(({ invariant }) => invariant === breaks);
      expect(isFound).toBe(true);
    },
  );
});
