// Runs program.ts from a code cache, as `stellwerk deploy` runs. `--write-cache` prepares that cache.
import { loadProgram, writeCodeCache } from '../../src/native/program.ts';

/** Relative to dist/. */
const name = '../build/tools/bench-build-program';

if (process.argv.includes('--write-cache')) writeCodeCache(name);
else await loadProgram<typeof import('./program.ts')>(name).buildOnce();
