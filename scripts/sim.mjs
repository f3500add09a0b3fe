// npm run sim -- [--seeds N] [--from SEED] [--nodes A-B] [--minutes M] [--jobs J] [--with-schedules] [--replay SEED]
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { buildTools } from './build.mjs';
import { fail, root } from './run.mjs';

await buildTools();
// The simulator creates many new objects. With V8's default size of the young generation, most time would be spent on
// copying them.
const words = ['--max-semi-space-size=64', join(root, 'build', 'tools', 'sim.js'), ...process.argv.slice(2)];
const { status, signal, error } = spawnSync(process.execPath, words, { stdio: 'inherit' });
if (error) fail(`cannot run the simulator: ${error.message}`);
process.exitCode = status ?? (signal === 'SIGINT' ? 130 : 1);
