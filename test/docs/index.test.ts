import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const docs = join(import.meta.dirname, '..', '..', 'docs');
const read = (page: string): string => readFileSync(join(docs, page), 'utf8');

test('docs/README.md links to every page', () => {
  const pages = readdirSync(docs).filter((name) => name.endsWith('.md') && name !== 'README.md');
  const linked = new Set([...read('README.md').matchAll(/\]\(([^()#]+)/g)].map(({ 1: target }) => target));
  expect(pages.length).toBeGreaterThan(30);
  expect(pages.filter((page) => !linked.has(page))).toEqual([]);
});
