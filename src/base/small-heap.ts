import { setFlagsFromString } from 'node:v8';

/**
 * V8's defaults spend memory to gain speed, but a daemon is idle most of the time. V8 reads these flags at each use, so
 * they can be set after its start. They apply to all threads. Other flags, such as those of concurrent marking,
 * crash the process if they change.
 */
export function keepHeapSmall(): void {
  // Newer versions have not been tried.
  if (Number.parseInt(process.versions.node, 10) > 24) return;
  // Collects the old generation before it has doubled, and shrinks the young one.
  setFlagsFromString('--optimize-for-size');
  // Each of the two middle compilers takes about 3 MiB. Hot functions are still optimized, by TurboFan.
  setFlagsFromString('--no-sparkplug');
  setFlagsFromString('--no-maglev');
}
