import { writeSync } from 'node:fs';
import { eventPrefix, type GuestEvent, type Work } from '../events.ts';

/** The host has the line when this returns. */
export function report(event: GuestEvent): void {
  const bytes = Buffer.from(`\n${eventPrefix}${JSON.stringify(event)}\n`);
  for (let at = 0; at < bytes.length; at += writeSync(1, bytes, at));
}

export async function reported(work: Work, perform: () => Promise<unknown>): Promise<void> {
  report({ kind: 'begun', work });
  await perform();
  report({ kind: 'acknowledged', work });
}

/** For the log. */
export function note(text: string): void {
  writeSync(1, `${text}\n`);
}
