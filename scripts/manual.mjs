// Writes manual pages and shell completion for packages: node scripts/manual.mjs SHARE
//
// SHARE is the /usr/share of the package. Creates man/man1/NAME.1 (not compressed), bash-completion/completions/NAME,
// zsh/vendor-completions/_NAME and fish/vendor_completions.d/NAME.fish, and prints their paths. The pages are generated
// from the definitions behind --help, so the bundle in dist/ must exist. SOURCE_DATE_EPOCH sets the date of the pages.
import { join, resolve } from 'node:path';
import { fail, root, run } from './run.mjs';

/** Writes all files below `share`. */
export function writeManual(share) {
  run(process.execPath, [join(root, 'bin', 'stellwerk.js'), '_manual', resolve(share)]);
}

if (process.argv[1] === import.meta.filename) {
  if (process.argv.length !== 3) fail('usage: node scripts/manual.mjs SHARE');
  writeManual(process.argv[2]);
}
