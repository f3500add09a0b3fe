import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { layers } from '../../scripts/import-rules.mjs';

const page = readFileSync(join(import.meta.dirname, '..', '..', 'docs', 'architecture.md'), 'utf8');
const table = page.split('| folder | contents | may import |')[1]?.split('\n\n')[0] ?? '';
const listed = Object.fromEntries(
  [...table.matchAll(/^\| `(\w+)` \| .* \| (.*) \|$/gm)].map(({ 1: folder, 2: imports = '' }) => [
    folder,
    imports.match(/(?<=`)\w+(?=`)/g) ?? [],
  ]),
);

test('docs/architecture.md lists each folder of src', () => {
  const folders = new Set(layers.flatMap(({ paths }) => paths.map((path) => path.split('/')[0])));
  expect(Object.keys(listed).sort()).toEqual([...folders].sort());
});

test('docs/architecture.md gives each restricted folder the imports that the rules allow', () => {
  const restricted = layers.flatMap(({ paths: [path], only }) => (only === undefined ? [] : [[path, only]]));
  expect(listed).toMatchObject(Object.fromEntries(restricted));
});
