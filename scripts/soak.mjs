// npm run soak -- [--seconds N] [--round N] [--seed N] [--log FILE]: causes random faults in a real cluster on this
// host.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { buildCluster, buildTools } from './build.mjs';
import { root } from './run.mjs';

await buildCluster();
await buildTools();
const soak = spawn(process.execPath, [join(root, 'build', 'tools', 'soak.js'), ...process.argv.slice(2)], {
  stdio: 'inherit',
});
// Ctrl-C also reaches the child through the terminal's process group. This process only waits until the child has
// cleaned up.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => soak.kill('SIGTERM'));
soak.on('exit', (code, signal) => process.exit(code ?? (signal ? 1 : 0)));
