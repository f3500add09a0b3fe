// npm run build:debug -- [--address] [--undefined]: builds the addons with cmake-js, with symbols and without
// optimisation. They replace the usual ones until the next `npm run build`.
import { copyFileSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { buildAll } from './build.mjs';
import { lockCheckout } from './lock.mjs';
import { cmake } from './prerequisites.mjs';
import { fail, root, run } from './run.mjs';

const usage = `usage: npm run build:debug -- [--address] [--undefined]

  --address     with AddressSanitizer
  --undefined   with UndefinedBehaviorSanitizer
`;

function readOptions() {
  const flag = { type: 'boolean', default: false };
  try {
    return parseArgs({ options: { address: flag, undefined: flag, help: { ...flag, short: 'h' } } }).values;
  } catch (error) {
    fail(`${error.message}\n\n${usage}`);
  }
}

/** The headers of this Node.js, or those that node-gyp has downloaded for it. */
function headers() {
  const folders = [dirname(dirname(process.execPath)), join(homedir(), '.cache', 'node-gyp', process.versions.node)];
  const found = folders
    .map((folder) => join(folder, 'include', 'node'))
    .find((folder) => existsSync(join(folder, 'uv.h')));
  return found ?? fail(`the headers of Node.js are missing: there is no include/node/uv.h in ${folders.join(' or ')}`);
}

const asked = readOptions();
if (asked.help) {
  process.stdout.write(usage);
  process.exit();
}
const sanitizers = ['address', 'undefined'].filter((name) => asked[name]);
await buildAll();
const lock = await lockCheckout();
const folder = join('build', ['debug', ...sanitizers].join('-'));
const program = cmake();
const words = [
  '--debug',
  ...['--out', folder],
  // cmake-js searches only in PATH.
  ...(program === 'cmake' ? [] : ['--cmake-path', program]),
  ...['--target', 'addons'],
  `--CDSTELLWERK_SANITIZE=${sanitizers.join(',')}`,
  `--CDSTELLWERK_NODE_HEADERS=${headers()}`,
];
// `build` alone would keep the options of an earlier build.
for (const command of ['configure', 'build']) {
  run(process.execPath, [join(root, 'node_modules/cmake-js/bin/cmake-js'), command, ...words]);
}
const prebuilds = join(root, 'prebuilds', `linux-${process.arch}`);
mkdirSync(prebuilds, { recursive: true });
for (const name of ['container', 'hash', 'scanner', 'sync', 'wal']) {
  copyFileSync(join(root, folder, 'addons', `${name}.node`), join(prebuilds, `${name}.node.new`));
  renameSync(join(prebuilds, `${name}.node.new`), join(prebuilds, `${name}.node`));
}
// The next build then replaces these addons.
for (const group of ['cluster', 'vagga'])
  rmSync(join(root, 'build/stamps', `${group}-${process.arch}`), { force: true });
lock.release();
const preload = sanitizers.includes('address') ? 'LD_PRELOAD=$(gcc -print-file-name=libasan.so) ' : '';
process.stdout.write(`stellwerk: the addons are debug builds now, for instance: ${preload}node bin/stellwerk.js doctor
stellwerk: npm run build puts the usual ones back\n`);
