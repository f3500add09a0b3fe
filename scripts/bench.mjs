// npm run bench -- [NAME …] [--json] [--compare FILE]
import { join } from 'node:path';
import { buildAll, buildTools } from './build.mjs';
import { root, run } from './run.mjs';

await buildAll();
await buildTools();
run(process.execPath, [join(root, 'build', 'tools', 'bench.js'), ...process.argv.slice(2)]);
