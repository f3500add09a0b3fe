import { execFileSync } from 'node:child_process';
import { closeSync, fsyncSync, openSync, readSync, writeSync } from 'node:fs';
import { poolFileOf } from '../../src/apps/storage/pool/pool.ts';

/** About 80 kB, so that btrfs keeps it in blocks of its own. */
export function numberedLines(word: string): string {
  return Array.from({ length: 6000 }, (_, index) => `${word}-${index}\n`).join('');
}

/** Flips a bit wherever the pool file has this text, as a bad disk would. Freed blocks may have it too. */
export function flipBit(root: string, text: string): void {
  execFileSync('sync', ['-f', root]);
  const [file, piece] = [openSync(poolFileOf(root), 'r+'), Buffer.allocUnsafe(2 ** 22)];
  let count = 0;
  for (
    let start = 0;
    readSync(file, piece, 0, piece.length, start) === piece.length;
    start += piece.length - text.length + 1
  ) {
    for (let at = piece.indexOf(text); at >= 0; at = piece.indexOf(text, at + 1))
      count += writeSync(file, Buffer.of(piece.readUInt8(at) ^ 1), 0, 1, start + at);
  }
  fsyncSync(file);
  closeSync(file);
  if (count === 0) throw new Error(`the pool of ${root} does not have "${text}"`);
}
