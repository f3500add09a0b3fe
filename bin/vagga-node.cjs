// Loads vagga's Node program from a bundle with a V8 code cache, for a fast start. scripts/vagga-program.mjs
// creates both. V8 rejects a cache from another V8 version; the bundle is then compiled again.
const { readFileSync, renameSync, writeFileSync } = require('node:fs');
const { join } = require('node:path');
const { Script } = require('node:vm');

const filename = join(__dirname, '..', 'dist', 'vagga.cjs');
const compiled = `${filename}.cache`;

function read(file, encoding) {
  try {
    return readFileSync(file, encoding);
  } catch {
    return undefined;
  }
}

// esbuild writes ASCII.
const source = read(filename, 'latin1');
if (source === undefined) {
  process.stderr.write(`vagga: cannot read ${filename}. In a checkout, run "npm run build" first\n`);
  process.exit(121);
}
const compiling = process.env.STELLWERK_COMPILE_VAGGA !== undefined;
const script = new Script(source, { filename, cachedData: compiling ? undefined : read(compiled) });
const program = script.runInThisContext();
program(require, filename);
if (compiling) {
  // The first run ends at the build. The second skips it, so that the code after it is compiled too.
  process.once('beforeExit', () => {
    process.argv.splice(2, 0, '--no-version-check');
    program(require, filename);
  });
  process.on('exit', () => {
    writeFileSync(`${compiled}.new`, script.createCachedData());
    renameSync(`${compiled}.new`, compiled);
  });
}
