// npm run bench -- [NAME …] [--json] [--compare FILE]
import { delimiter, join } from 'node:path';
import { buildAll, buildTools } from './build.mjs';
import { ownArchitecture } from './package/architectures.mjs';
import { bundledNode } from './package/node.mjs';
import { root, run } from './run.mjs';
import { useTestTools } from './test-tools.mjs';

useTestTools();
await buildAll();
await buildTools();
// Users run the Node.js of the packages, so the figures are measured with it.
const { folder } = bundledNode(ownArchitecture());
const node = join(folder, 'node');
const env = { ...process.env, PATH: `${folder}${delimiter}${process.env.PATH}` };
// Adds what depends on the version of Node.js: the binary of the HTTP backend, and the code caches.
run(node, [join(root, 'scripts', 'build.mjs')], { env, quiet: true });
run(node, [join(root, 'build', 'tools', 'bench.js'), ...process.argv.slice(2)], { env });
