// Debian's User Mode Linux is built without nf_tables for IPv4, and a tree starts no app without its packet filter.
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../../../src/native/load.ts';

const head = /function nftTable\([^)]*\)\s*\{/;
const idleTable = 'return{apply(){},isCurrent:()=>true,counts:()=>[],destinationCounts:()=>new Map,remove(){}};';

/** Hides the tree's file behind a copy that writes no rules. Doors then lead nowhere. The filter keeps nothing on the disk. */
export function switchFilterOff(): void {
  const dist = join(packageRoot(), 'dist');
  const name = 'command-lithos.cjs';
  if (!head.test(readFileSync(join(dist, name), 'utf8')))
    throw new Error(`${name} in ${dist} has no function nftTable`);
  writeFileSync(join('/run', name), readFileSync(join(dist, name), 'utf8').replace(head, `$&${idleTable}`));
  execFileSync('mount', ['--bind', join('/run', name), join(dist, name)]);
}
