import { chmodSync, lchownSync, lstatSync, readdirSync } from 'node:fs';
import { setImmediate as breathe } from 'node:timers/promises';
import { translateId } from './stream-filter.ts';

const setIdBits = 0o6000;

/** Moves the owners of all files from one range of ids to another. Nothing else may change the folder meanwhile. */
export async function shiftOwners(folder: string, fromId: number, toId: number): Promise<void> {
  const linked = new Set<bigint>();
  const todo: Buffer[] = [Buffer.from(folder)];
  let count = 0;
  for (let path = todo.pop(); path !== undefined; path = todo.pop()) {
    if (++count % 500 === 0) await breathe();
    const stats = lstatSync(path, { bigint: true });
    if (stats.isDirectory()) {
      for (const name of readdirSync(path, { encoding: 'buffer' }))
        todo.push(Buffer.concat([path, Buffer.from('/'), name]));
    } else if (stats.nlink > 1n) {
      if (linked.has(stats.ino)) continue;
      linked.add(stats.ino);
    }
    lchownSync(path, translateId(Number(stats.uid), fromId, toId), translateId(Number(stats.gid), fromId, toId));
    // chown(2) clears these bits.
    if (stats.isFile() && (Number(stats.mode) & setIdBits) !== 0) chmodSync(path, Number(stats.mode) & 0o7777);
  }
}
