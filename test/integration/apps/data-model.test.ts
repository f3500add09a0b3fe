import { describe, expect, it } from 'vitest';
import type { Defects, Invariant } from '../../apps/data-model/cluster.ts';
import { edited } from '../../apps/data-model/defects.ts';
import { findsViolation, seedBatches } from '../../apps/data-model/seeds.ts';
import { playSequence } from '../../apps/data-model/sequence.ts';

describe('the data of apps under random edits, actions and faults', { timeout: 240_000 }, () => {
  // The first 80 sequences find all the defects below. `npm run test:long` plays 5000.
  it.each(seedBatches(10))('keeps all invariants in the sequences from seed $first', async ({ seeds }) => {
    for (const seed of seeds) await playSequence(seed);
  });

  it('keeps all invariants if a job creates its volume in the round of a deployment (seed 994)', async () => {
    await playSequence(994);
  });

  // The number is a seed that finds the defect. It only saves time: if the model changes, the search continues from it.
  it.each<[Invariant, string, number, Defects]>([
    [
      'one writer',
      'stop-first follows the process',
      1,
      edited('replace', 'instances.rival(app, goal)', 'false', edited('instances', 'or {}).busy', 'or {}).never')),
    ],
    [
      'one writer',
      'processes of different releases share a volume',
      1,
      edited('sharing', 'name == other or not (', 'name == other or false and not ('),
    ],
    [
      'sharers stay together',
      'move takes only the volumes of one process',
      17,
      edited('move', 'program and sharing.group(spec, program)', 'program'),
    ],
    ['no lost write', 'hosts start with any folder', 3, { host: ['checks no identity'] }],
    [
      'no lost write',
      'move accepts any copy',
      5,
      edited('move', 'doubt and not button.data then', 'doubt then doubt = nil elseif false then'),
    ],
    ['no lost write', 'move ignores later use', 32, edited('move', '>= original.used', '>= 0')],
    ['a rename stops nothing', 'hosts render by name', 5, { host: ['renders by name'] }],
    ['a rename stops nothing', 'the scheduler goes by name', 5, edited('round', 'renames.follow(state, hosts)', '')],
    ['unused volumes are announced', 'a release is silent', 1, edited('leftovers', 'not kept[name] and', 'false and')],
    ['idle data is listed', 'hosts list no folders', 0, { host: ['lists no copies'] }],
    [
      'status says why',
      'an instance is never released',
      74,
      edited('instances', 'then instance.held = nil end', 'then end'),
    ],
    [
      'its advice helps',
      'move changes nothing',
      10,
      edited('move', 'assign_all(round, app, host, claims)\n  if', 'if'),
    ],
  ])('finds a violation of "%s" if %s', async (invariant, _, first, defects) => {
    expect(await findsViolation(invariant, first, (seed) => playSequence(seed, defects))).toBe(true);
  });

  it.each([
    ['an unknown field', 'app.extra = 1', '/apps/shop/extra is unknown'],
    ['a field of another type', 'app.wipe = false', '/apps/shop/wipe must be equal to one of the allowed values'],
    ['a missing field', 'app.scaled = nil', "/apps/shop must have required property 'scaled'"],
  ])('refuses a state with %s', async (_, statement, message) => {
    const defects = edited('doors', 'app.doors = {}', `app.doors = {} ${statement}`);
    await expect(playSequence(0, defects)).rejects.toThrow(message);
  });
});
