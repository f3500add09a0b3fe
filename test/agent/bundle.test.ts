import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { packageRoot } from '../../src/native/load.ts';

// esbuild escapes such characters in strings, but not in regular expressions.
it.each(['agent', 'command-lithos'])('the text of %s has no character that doubles its size in memory', (name) => {
  const text = readFileSync(join(packageRoot(), 'dist', `${name}.cjs`), 'utf8');
  expect(text.match(/[\u0100-\uffff].{0,40}/)?.[0]).toBeUndefined();
});
