// npm run soak -- [--seconds N] [--round N] [--seed N] [--log FILE]: causes random faults in a real cluster on this
// host. With --apps, it does so to three booted hosts with the package. With --power-cuts, it kills a guest.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { buildCluster, buildTools } from './build.mjs';
import { root } from './run.mjs';

await buildCluster();
await buildTools();
const given = process.argv.slice(2);
const kind = ['--apps', '--power-cuts'].find((word) => given.includes(word));
const program = join(root, 'build', 'tools', `soak${kind?.slice(1) ?? ''}.js`);
const soak = spawn(process.execPath, [program, ...given.filter((word) => word !== kind)], {
  stdio: 'inherit',
});
// Ctrl-C also reaches the child through the terminal's process group. This process only waits until the child has
// cleaned up.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => soak.kill('SIGTERM'));
soak.on('exit', (code, signal) => process.exit(code ?? (signal ? 1 : 0)));
