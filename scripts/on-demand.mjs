// Makes daemons and their threads load modules of Node.js and optional libraries at their first use. Most agents never
// use most of them, and V8 keeps the text and the functions of every loaded module in memory.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { root } from './run.mjs';

/** Libraries that a node or a thread may never use. A use at the top level of a module loads them at the start. */
const optional = [
  '@noble/ciphers/salsa.js',
  '@noble/curves/ed25519.js',
  '@noble/hashes/blake2.js',
  'cborg',
  'diff',
  'graphql',
  'nodemailer',
  'openid-client',
  'pg',
  'protobufjs/minimal.js',
  're2js',
  'snappyjs',
  'undici',
  'ws',
  'yaml',
];

/**
 * Writes the optional libraries into one file of `options.outdir`, so that a daemon needs one descriptor to keep them.
 * Returns two esbuild plugins that replace imports: `all`, and `http` for the modules of HTTP and for RE2 only.
 */
export async function onDemand(build, options) {
  const built = await Promise.all(
    optional.map((name) =>
      build({
        ...options,
        stdin: { contents: `export * from '${name}';`, resolveDir: root },
        format: 'cjs',
        sourcemap: false,
        metafile: true,
        write: false,
      }),
    ),
  );
  const texts = built.map(({ outputFiles }) => outputFiles[0].contents);
  const file = resolve(root, options.outdir, 'libraries.txt');
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, Buffer.concat(texts));
  // package/licences.mjs finds the included packages in source maps.
  const sources = built.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  writeFileSync(`${file}.map`, JSON.stringify({ version: 3, sources, mappings: '' }));
  let end = 0;
  const places = new Map(
    optional.map((name, at) => {
      end += texts[at].length;
      return [name, { name, start: end - texts[at].length, end }];
    }),
  );
  // An import of node:http reads all its exports, and one of them loads the implementation of `fetch`. That takes 60 ms.
  // undici takes twice as long, and most builds download nothing.
  return { all: plugin(places, /^[^./]/), http: plugin(places, /^(node:http|re2js|undici)$/) };
}

function plugin(places, filter) {
  const namespace = 'on-demand';
  return {
    name: namespace,
    setup(building) {
      building.onResolve({ filter }, ({ path, kind }) =>
        kind === 'import-statement' && (path.startsWith('node:') || places.has(path)) ? { path, namespace } : undefined,
      );
      building.onLoad({ filter: /.*/, namespace }, ({ path }) => {
        const load = places.has(path) ? `loadLibrary(${JSON.stringify(places.get(path))})` : `require('${path}')`;
        return {
          resolveDir: root,
          contents: `const { lazyExports, loadLibrary } = require('./src/native/libraries.ts');
module.exports = lazyExports(() => ${load});`,
        };
      });
    },
  };
}
