// Runs the files of a tier side by side, as far as the cores and the time allow.
import { hasRoom } from './times.mjs';

/**
 * @typedef {object} Queue
 * @property {readonly string[]} files In the order in which they start.
 * @property {import('./times.mjs').TimeOf} timeOf
 * @property {number} cores
 * @property {(file: string) => boolean} isInTime Asked when it is the file's turn.
 * @property {(file: string) => Promise<void>} run
 */

/** @param {Queue} queue */
export async function runQueue({ files, timeOf, cores, isInTime, run }) {
  /** @type {Map<string, Promise<unknown>>} */
  const running = new Map();
  for (const file of files) {
    while (!hasRoom(file, [...running.keys()], timeOf, cores)) await Promise.race(running.values());
    if (!isInTime(file)) continue;
    running.set(
      file,
      run(file).then(() => running.delete(file)),
    );
  }
  await Promise.all(running.values());
}
