import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, it } from 'vitest';

const repository = join(import.meta.dirname, '../..');
const tables = join(repository, 'test', 'acceptance');
const native = new Set(
  readdirSync(join(repository, 'native'), { recursive: true, encoding: 'utf8' }).map((path) => basename(path)),
);

it.each(readdirSync(tables))('the tests that the table %s names are there', (table) => {
  const text = readFileSync(join(tables, table), 'utf8');
  const files = [...text.matchAll(/[\w/-]+(?:\.test\.ts|_test\.cc)/g)].map(([name]) => name);
  expect(files.length).toBeGreaterThan(20);
  const isThere = (name: string): boolean =>
    name.endsWith('.cc')
      ? native.has(basename(name))
      : existsSync(join(repository, 'test', name.replace(/^S\//, 'system/vagga/')));
  expect(files.filter((name) => !isThere(name))).toEqual([]);
});
