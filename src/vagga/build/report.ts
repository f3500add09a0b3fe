import { writeSync } from 'node:fs';
import type { BuildEvent } from './progress.ts';

let eventsFd: number | null = null;

/** Called by the builder, whose parent reads this descriptor. Without this call, events are dropped. */
export function reportTo(fd: number): void {
  eventsFd = fd;
}

/** Reports progress to the builder's parent. */
export function report(event: BuildEvent): void {
  if (eventsFd !== null) writeSync(eventsFd, `${JSON.stringify(event)}\n`);
}
