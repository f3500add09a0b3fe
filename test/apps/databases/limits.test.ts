import { expect, it } from 'vitest';
import { exceededLimits } from '../../../src/apps/deployment/check/databases.ts';
import { processOf, releaseOf } from '../../support/model-cluster.ts';

const db = processOf('a', { volumes: ['db-17'], database: { engine: 'postgres', version: '17' } });
const limited = (limitBytes?: number) => ({
  ...releaseOf('a', { processes: { db } }),
  storage: { 'db-17': { limitBytes } },
});

it.each([
  [undefined, 20, ['refusal']],
  [200, 100, ['refusal']],
  [200, 150, []],
  [20, 20, []],
  [20, undefined, []],
])('with a database of 100 bytes, a change of the limit from %s to %s gives %j', (from, to, severities) => {
  const view = { processes: [{ volumes: [{ name: 'db-17', bytes: 100 }] }] };
  const found = exceededLimits({ view, old: limited(from), release: limited(to) } as never);
  expect(found.map(({ severity }) => severity)).toEqual(severities);
});
