import { expect, it } from 'vitest';
import { appsPolicy } from '../../src/apps/policy/policy.ts';
import { hashJson } from '../../src/base/canonical-json.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { type Remains, recoverSchedule } from '../../src/verwalter/schedule/recovery.ts';

const self = { id: 'a'.repeat(32), hostname: 'n1' };
const template = 'stellwerk/app';
const version = (n: number) => ({
  roles: { shop: { template } },
  nodes: { n1: { roles: { shop: { n } } } },
  state: { 'stellwerk/apps': { apps: { shop: { changed: n } } } },
});
const copyOf = (n: number) => ({ timestamp: n, hash: hashJson(version(n)), origin: self.id, data: version(n) });
const renderedOf = (n: number) => [{ role: 'shop', variables: { n, template } }];
const roundOf = (parent: JsonObject, output: JsonObject) => ({ timestamp: 5, input: { parents: [parent] }, output });
const usual: Remains = {
  copy: null,
  round: roundOf(version(2), version(3)),
  rendered: renderedOf(3),
  self,
  hasPeers: false,
};

it.each<[string, Partial<Remains>, number | null]>([
  ['the last round', {}, 3],
  ['a copy that is newer than the last round', { copy: copyOf(6) }, 6],
  ['a copy whose successor was held', { copy: copyOf(2) }, 2],
  ['no copy that a former version has left behind', { copy: copyOf(1) }, 3],
  ['the parent of a round that dropped apps', { round: roundOf(version(3), {}) }, 3],
  ['no round that is older than the rendered files', { rendered: renderedOf(4) }, null],
  ['no round with a role that has left since', { rendered: [] }, null],
  ['no round if another host may have led since', { hasPeers: true }, null],
  ['nothing without a source', { round: null }, null],
])('a lost schedule is replaced by %s', (_, remains, expected) => {
  const found = recoverSchedule({ ...usual, ...remains }, appsPolicy);
  expect(found?.schedule.data ?? null).toEqual(expected && version(expected));
});
