import { expect, it } from 'vitest';
import { completionNote } from '../../../src/features/databases/first-start.ts';
import { unfinishedStart } from '../../../src/features/databases/unfinished-start.ts';

const later = ['PostgreSQL Database directory appears to contain a database; Skipping initialization'];

it.each([
  ['completed', 'The scripts in /docker-entrypoint-initdb.d have not run'],
  ['incomplete', 'The server lacks its database or its accounts'],
])('passes on the note of a host that has left the first start of an earlier release %s', (state, words) => {
  const note = `[check] ${completionNote(`stellwerk-first-start-${state}\n`)}`;
  expect(unfinishedStart('shop/db', [later])).toBeUndefined();
  expect(unfinishedStart('shop/db', [[...later, note]])).toMatch(
    new RegExp(`^The first start of shop/db has ended early\\. (?:The .*)?${words}`),
  );
});

it('names a failed script whose output is longer than the lines that were read', () => {
  const first = ['INSERT 0 1', 'psql:/docker-entrypoint-initdb.d/seed.sql:9000: ERROR:  syntax error'];
  expect(unfinishedStart('shop/db', [first, later])).toMatch(
    /in \/docker-entrypoint-initdb.d\/seed.sql\..*syntax error$/,
  );
  expect(unfinishedStart('shop/db', [[...first, 'PostgreSQL init process complete'], later])).toBeUndefined();
});
