// Setup of all tests: frees the buffers of images and dumps. A waiting test causes no collection, and Node.js forks for each
// program that it starts, which takes 50 ms for each GiB of the process.
import { afterAll } from 'vitest';
import { collectGarbage } from '../../src/base/heap-bursts.ts';

const growthBytes = 100 * 2 ** 20;
let leastBytes = 0;

function freeIfGrown(): void {
  const bytes = process.memoryUsage().arrayBuffers;
  leastBytes = Math.min(leastBytes, bytes);
  if (bytes < leastBytes + growthBytes) return;
  collectGarbage();
  leastBytes = bytes;
}

const timer = setInterval(freeIfGrown, 5_000).unref();
afterAll(() => {
  clearInterval(timer);
  freeIfGrown();
});
