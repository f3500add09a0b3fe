// node scripts/record-dockerfiles.mjs [NAME…]: builds the cases in test/system/dockerfile/cases with Docker, and stores the
// results. It leaves the images test-base, test-bare, test-configured and test-triggers in the daemon.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { build } from 'esbuild';
import { root } from './run.mjs';

const folder = join(root, 'test/system/dockerfile');
const program = join(root, 'build/tools/record-dockerfiles.mjs');
await build({
  entryPoints: [join(folder, 'record.ts')],
  outfile: program,
  bundle: true,
  format: 'esm',
  platform: 'node',
  packages: 'external',
});
const words = [program, join(folder, 'cases'), ...process.argv.slice(2)];
process.exitCode = spawnSync(process.execPath, words, { stdio: 'inherit' }).status ?? 1;
