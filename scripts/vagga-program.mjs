// Bundles the Node program of vagga into dist/vagga.cjs, with V8's code cache in dist/vagga.cjs.cache.
// This makes it start fast, because users wait for it at the prompt.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { root } from './run.mjs';

const require = createRequire(import.meta.url);

/** Modules of Node that load slowly and are rarely needed by a command whose container is already built. */
const rarelyNeeded = [
  'child_process',
  'crypto',
  'http',
  'https',
  'net',
  'readline',
  'stream',
  'stream/promises',
  'timers/promises',
  'tls',
  'tty',
  'v8',
  'zlib',
];

/** These are three quarters of the code. Each gets its own file, so that a start does not even read them. */
const rarePackages = ['commander', 'diff', 'docopt', 'log-update', 're2js', 'tar-stream', 'undici', 'yaml'];

const lazyModules = {
  name: 'lazy-modules',
  setup(build) {
    const filter = new RegExp(`^(node:)?(${[...rarelyNeeded, ...rarePackages].join('|')})$`);
    build.onResolve({ filter }, ({ path, namespace }) =>
      namespace === 'lazy' ? { path, external: true } : { path: path.replace(/^node:/, ''), namespace: 'lazy' },
    );
    build.onLoad({ filter: /.*/, namespace: 'lazy' }, ({ path }) => ({
      contents: lazyModule(
        rarePackages.includes(path) ? `__filename.replace(/.cjs$/, '-${path}.cjs')` : `'node:${path}'`,
      ),
    }));
    build.onEnd(async () => {
      const { banner, footer, plugins, ...options } = build.initialOptions;
      const entryPoints = rarePackages.map((name) => ({ in: require.resolve(name), out: `vagga-${name}` }));
      await build.esbuild.build({ ...options, entryPoints });
    });
  },
};

/**
 * A CommonJS module that loads another one when an export is first used. The proxy is the prototype, because esbuild
 * copies the own properties of a module for each importer.
 */
function lazyModule(expression) {
  return `let loaded;
const get = (_, name) => (name === '__esModule' ? undefined : (loaded ??= require(${expression}))[name]);
module.exports = Object.create(new Proxy({}, { get }));`;
}

/** Options for esbuild, in addition to those of the other bundles. */
export const vaggaProgram = {
  entryPoints: { vagga: 'src/vagga/main.ts' },
  outExtension: { '.js': '.cjs' },
  format: 'cjs',
  splitting: false,
  minifyWhitespace: true,
  plugins: [lazyModules],
  // Called by bin/vagga-node.cjs.
  banner: {
    js: "(function (require, __filename) {const __moduleUrl = require('node:url').pathToFileURL(__filename).href;",
  },
  footer: { js: '})' },
};

/** The program caches data of a project only after its files have reached this age (src/vagga/fast-path/conditions.ts). */
const untilKeptMs = 2_100;

const yaml = `
containers:
  base: { setup: [!Tar { url: ./root.tar }, !Sh "true"], environ: { A: b } }
  c: { setup: [!Container base, !Depends file, !Text { /etc/x: "y" }], volumes: { /data: !Tmpfs { size: 1Mi } } }
commands:
  run: !Command { container: c, run: "true", description: nothing, environ: { C: d }, volumes: { /z: !BindRO /volumes/none } }
  list: !Command { container: c, run: [ls, -l], aliases: [l] }
`;

/**
 * Runs typical commands of the program below `folder` with the Node.js `node`, and stores V8's code cache for this
 * version of it.
 */
export async function compileVagga({ folder: installed = root, node = process.execPath } = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'stellwerk-build-'));
  const project = join(folder, 'project');
  try {
    mkdirSync(join(project, '.vagga'), { recursive: true });
    writeFileSync(join(project, 'vagga.yaml'), yaml);
    writeFileSync(join(project, 'file'), '');
    // The containers of this project can never be built, so the command ends at that point, after all earlier code was
    // compiled.
    writeFileSync(join(project, '.vagga', '.roots'), '');
    // For the run without a version check, which ends at the missing volume and so starts no container.
    mkdirSync(join(folder, 'built', 'root'), { recursive: true });
    symlinkSync(join(folder, 'built', 'root'), join(project, '.vagga', 'c'));
    const run = (word, env) =>
      spawnSync(node, [join(installed, 'bin', 'vagga-node.cjs'), word], {
        cwd: project,
        env: { PATH: process.env.PATH, HOME: folder, ...env },
        stdio: 'ignore',
      });
    await sleep(untilKeptMs);
    run('_list', {});
    run('run', { STELLWERK_COMPILE_VAGGA: '1' });
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
