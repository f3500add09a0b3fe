// The words for a process that the commands and the web UI share.
import type { ProcessView } from './api.ts';
import type { Program } from './release.ts';

/** `2 of 3`, `finished`, or the state of a one-off. */
export function readyText({ ready, wanted, once, instances }: ProcessView): string {
  if (once !== undefined) return `once, ${once}`;
  const finished = instances.filter(({ state }) => state === 'finished').length;
  if (finished === 0) return `${ready} of ${wanted}`;
  return finished >= wanted ? 'finished' : `${ready} of ${wanted}, ${finished} finished`;
}

/** In bytes. Null: it has no limit. */
export function memoryLimitOf({
  memory,
  memoryLimit = memory,
}: Pick<Program, 'memory' | 'memoryLimit'>): number | null {
  return memoryLimit === 'none' ? null : memoryLimit;
}

/** What an instance reserves. `memory` is already formatted. */
export function reservationText(memory: string, cpu: number): string {
  return cpu > 0 ? `${memory}, ${cpu} cores` : memory;
}
