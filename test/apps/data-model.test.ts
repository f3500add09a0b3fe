import { describe, expect, it } from 'vitest';
import { library } from '../../src/verwalter/scheduler/library.ts';
import { type Defects, type Invariant, Violation } from './data-model/cluster.ts';
import { playSequence } from './data-model/sequence.ts';

const sequences = Number(process.env.STELLWERK_MODEL_SEEDS ?? 60);
const batch = 20;

function edited(module: string, text: string, replacement: string, more: Defects = {}): Defects {
  const path = `stellwerk/apps/${module}.lua`;
  if (!library[path]?.includes(text)) throw new Error(`${path} no longer has: ${text}`);
  return { sources: { ...more.sources, [path]: library[path].replace(text, replacement) } };
}

describe('the data of apps under random edits, actions and faults', { timeout: 240_000 }, () => {
  it.each(Array.from({ length: Math.ceil(sequences / batch) }, (_, index) => index * batch))(
    `keeps all invariants in ${batch} sequences from seed %d`,
    async (first) => {
      for (let seed = first; seed < first + batch; seed++) await playSequence(seed);
    },
  );

  it.each<[Invariant, string, Defects]>([
    [
      'one writer',
      'stop-first follows the process',
      edited(
        'replace',
        'instances.holder(app, goal.program)',
        'false',
        edited('volumes', 'or {}).busy then', 'or {}).never then'),
      ),
    ],
    ['no lost write', 'hosts start with any folder', { host: ['checks no identity'] }],
    [
      'no lost write',
      'move accepts any copy',
      edited('move', 'doubt and not button.data then', 'doubt then doubt = nil elseif false then'),
    ],
    ['no lost write', 'move ignores later use', edited('move', '>= original.used', '>= 0')],
    ['a rename stops nothing', 'hosts render by name', { host: ['renders by name'] }],
    ['a rename stops nothing', 'the scheduler goes by name', edited('round', 'renames.follow(state, hosts)', '')],
    ['unused volumes are announced', 'a release is silent', edited('leftovers', 'not kept[name] and', 'false and')],
    ['idle data is listed', 'hosts list no folders', { host: ['lists no copies'] }],
    [
      'status says why',
      'an instance is never released',
      edited('instances', 'then instance.held = nil end', 'then end'),
    ],
    ['its advice helps', 'move changes nothing', edited('move', 'volumes.assign(round, app, name, host, claim)', '')],
  ])('finds a violation of "%s" if %s', async (invariant, _, defects) => {
    let found = false;
    for (let seed = 0; seed < 100 && !found; seed++) {
      found = await playSequence(seed, defects).then(
        () => false,
        (error) => error instanceof Violation && error.invariant === invariant,
      );
    }
    expect(found).toBe(true);
  });
});
