import { expect, it } from 'vitest';
import { unrecordedCopies } from '../../src/apps/storage/former-copies.ts';

it.each([
  ['shop_qa', {}, 1, 'import', ['shop_qa']],
  ['shop_qa', { copied: { sources: {} } }, 1, 'import', []],
  ['shop_qa', {}, 1, 'release', []],
  ['shop_qa', {}, 2, 'import', []],
  ['shop', {}, 1, 'import', []],
])(
  '%s with %j, generation %i and a first snapshot for %s lacks a record: %j',
  (name, more, generation, reason, found) => {
    const state = { apps: { [name]: { name, identities: { rows: { generation } }, ...more } } };
    const list = { volumes: { [`${name}/rows`]: { snapshots: [{ reason }] } } };
    expect(unrecordedCopies(state as never, list as never)).toEqual(found);
  },
);
