import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { below } from '../../scripts/import-rules.mjs';

const page = readFileSync(join(import.meta.dirname, '..', '..', 'docs', 'architecture.md'), 'utf8');

test('docs/architecture.md lists each folder of src with the imports that the rules allow', () => {
  const table = page.split('| folder | contents | may import |')[1]?.split('\n\n')[0] ?? '';
  const rows = [...table.matchAll(/^\| `(\w+)` \| .* \| (.*) \|$/gm)];
  const listed = rows.map(({ 1: folder, 2: imports = '' }) => [folder, imports.match(/(?<=`)\w+(?=`)/g) ?? []]);
  expect(Object.fromEntries(listed)).toEqual(below);
});
