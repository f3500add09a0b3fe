// node dist/write-caches.cjs NAME...: the build runs it with the Node.js and the flags that will use the caches.
import { writeCodeCache } from '../native/program.ts';

for (const name of process.argv.slice(2)) writeCodeCache(name);
