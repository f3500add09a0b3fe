// Combines the sources of a target into batches for bindings.gyp. Compiling a batch takes half the time of compiling its
// sources separately. Writes the batches to `build/batches` and prints their names. CMake does not use them.
//   node scripts/batches.mjs TARGET FOLDER... [--only NAME] [--without NAME]    NAME: how paths in a folder begin
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

/** Enough batches for several processors, and few enough that files share most of their headers. */
const linesOfBatch = 1000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { only: { type: 'string', default: '' }, without: { type: 'string', multiple: true, default: [] } },
});
const [target, ...folders] = positionals;

const sources = folders.flatMap((folder) =>
  readdirSync(folder, { recursive: true })
    .filter((name) => !/^(fuzz|test)\//.test(name))
    .filter((name) => name.endsWith('.cc') && !name.endsWith('_test.cc') && name.startsWith(values.only))
    .filter((name) => !values.without.some((beginning) => name.startsWith(beginning)))
    .sort()
    .map((name) => join(folder, name)),
);

const batches = [[]];
let lines = 0;
for (const source of sources) {
  const length = readFileSync(source, 'utf8').split('\n').length;
  if (lines > 0 && lines + length > linesOfBatch) {
    batches.push([]);
    lines = 0;
  }
  batches.at(-1).push(source);
  lines += length;
}

mkdirSync('build/batches', { recursive: true });
for (const [index, batch] of batches.entries()) {
  const file = `build/batches/${target}-${index + 1}.cc`;
  const text = batch.map((source) => `#include "${source.replace(/^native\//, '')}"\n`).join('');
  // Does not touch unchanged files, so that make compiles them again only if a source has changed.
  if (readOrNull(file) !== text) writeFileSync(file, text);
  console.log(file);
}

function readOrNull(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return null;
  }
}
