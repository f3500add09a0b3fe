// Bundles the Node program of vagga into a single file, dist/vagga.cjs, with V8's code cache in dist/vagga.cjs.cache.
// This makes it start fast, because users wait for it at the prompt.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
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
  'tls',
  'tty',
  'v8',
  'zlib',
];

/** Loads modules of Node when they are first used instead of at the start. */
const lazyParts = {
  name: 'lazy-parts-of-node',
  setup(build) {
    build.onResolve({ filter: new RegExp(`^(node:)?(${rarelyNeeded.join('|')})$`) }, ({ path, namespace }) =>
      namespace === 'lazy-part'
        ? { path, external: true }
        : { path: path.replace(/^node:/, ''), namespace: 'lazy-part' },
    );
    build.onLoad({ filter: /.*/, namespace: 'lazy-part' }, ({ path }) => ({
      contents: getters(Object.keys(require(`node:${path}`)), `node:${path}`),
      loader: 'js',
    }));
  },
};

/** Packages that commands rarely need. Their exports are listed because esbuild cannot detect them. */
const rarePackages = ['commander', 'docopt', 'diff', 'yaml'];

const lazyPackages = {
  name: 'lazy-packages',
  setup(build) {
    build.onResolve({ filter: new RegExp(`^(${rarePackages.join('|')})$`) }, ({ path, namespace }) =>
      namespace === 'lazy-package' ? undefined : { path, namespace: 'lazy-package' },
    );
    build.onLoad({ filter: /.*/, namespace: 'lazy-package' }, ({ path }) => ({
      contents: getters(Object.keys(require(path)), path),
      loader: 'js',
      resolveDir: root,
    }));
  },
};

/** A CommonJS module that loads another one when it is first used. */
function getters(names, path) {
  return names
    .map(
      (name) =>
        `Object.defineProperty(exports, '${name}', { enumerable: true, get: () => require('${path}').${name} });`,
    )
    .join('\n');
}

/** Options for esbuild, in addition to those of the other bundles. */
export const vaggaProgram = {
  entryPoints: { vagga: 'src/vagga/main.ts' },
  outExtension: { '.js': '.cjs' },
  format: 'cjs',
  splitting: false,
  minifyWhitespace: true,
  plugins: [lazyParts, lazyPackages],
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
  run: !Command { container: c, run: "true", description: nothing, environ: { C: d } }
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
