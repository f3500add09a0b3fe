// node scripts/compare-compose.mjs COMPOSE LIST: loads each Compose file that LIST names (one path per line), and compares
// the result with that of `COMPOSE config`. COMPOSE is the executable of the Compose plugin; it needs no daemon.
// node scripts/compare-compose.mjs COMPOSE --record: stores the answers of Compose for the cases of the unit tests.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { build } from 'esbuild';
import { fail, root } from './run.mjs';

const [compose, list] = process.argv.slice(2);
if (list === undefined) fail('usage: node scripts/compare-compose.mjs COMPOSE LIST|--record');
const folder = join(root, 'test/apps/project/compose/load');
const isRecording = list === '--record';
const program = join(root, 'build/tools/compare-compose.mjs');
await build({
  entryPoints: [join(folder, isRecording ? 'record.ts' : 'compare.ts')],
  outfile: program,
  bundle: true,
  format: 'esm',
  platform: 'node',
  external: ['yaml'],
});
const words = [program, compose, isRecording ? join(folder, 'fixtures') : list];
process.exitCode = spawnSync(process.execPath, words, { stdio: 'inherit' }).status ?? 1;
