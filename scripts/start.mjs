// npm start: builds what is missing, then runs the quickstart cluster. Arguments are passed on: npm start -- --check
import { spawn } from 'node:child_process';
import { join, resolve } from 'node:path';
import { buildCluster } from './build.mjs';
import { lockCluster } from './lock.mjs';
import { fail, root } from './run.mjs';

const words = process.argv.slice(2);
const folder = folderOf(words);
if (folder !== null && !(await lockCluster(folder))) {
  fail(`a cluster runs from ${folder} already. End it with Ctrl-C where it was started, or start another one beside it:
  npm start -- --dir DIR --port N --web-port N`);
}
await buildCluster();
const quickstart = spawn(process.execPath, [join(root, 'dist', 'quickstart.js'), ...words], {
  stdio: 'inherit',
});
// Ctrl-C also reaches the quickstart through the terminal's process group. This process only waits until it has cleaned
// up.
process.on('SIGINT', () => {});
process.on('SIGTERM', () => quickstart.kill('SIGTERM'));
process.on('SIGHUP', () => quickstart.kill('SIGTERM'));
quickstart.on('exit', (code, signal) => process.exit(code ?? (signal ? 1 : 0)));

/** The folder with the cluster's state; null: it creates a new folder, or it does not start. */
function folderOf(options) {
  if (options.some((word) => ['--check', '--help', '-h'].includes(word))) return null;
  const at = options.findIndex((word) => /^--dir(=|$)/.test(word));
  if (at === -1) return join(root, '.stellwerk');
  return resolve(options[at].split('=')[1] ?? options[at + 1] ?? '');
}
