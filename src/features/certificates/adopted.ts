// The certificates that a standby has got from the other site. They have their own kind of record, so that they
// replace none of this site.

import type { Records } from '../../apps/model/records.ts';
import { type Choice, isRenewable, type TlsSite } from './decide.ts';
import { type Adopted, adoptedRecords } from './records.ts';

/** Numbered records are reused, so the other site cannot exhaust those of the cluster. */
const maxAdopted = 500;

export function readAdopted(records: Records): readonly Adopted[] {
  return [...adoptedRecords.all(records).values()];
}

/** Only the leader calls this, for one entry at a time. */
export async function setAdopted(records: Records, entry: Adopted): Promise<void> {
  const all = adoptedRecords.all(records);
  const name =
    [...all].find(([, { app, domain }]) => app === entry.app && domain === entry.domain)?.[0] ??
    adoptedRecords.freeNumber(records, maxAdopted);
  if (name === undefined) throw new Error(`a site keeps at most ${maxAdopted} certificates of other sites`);
  await records.set(adoptedRecords.change(name, entry));
}

/** Returns whether there was any. */
export async function dropAdopted(records: Records, isDropped: (entry: Adopted) => boolean): Promise<boolean> {
  const dropped = [...adoptedRecords.all(records)].filter(([, entry]) => isDropped(entry));
  if (dropped.length > 0)
    await records.set(Object.fromEntries(dropped.map(([name]) => [adoptedRecords.key(name), null])));
  return dropped.length > 0;
}

/** A valid certificate wins, then an own one, and then the one that is valid for longer. */
function isBetter({ source, issued }: Adopted, present: Choice, nowMs: number): boolean {
  const notAfter = present.entry?.issued?.notAfter ?? 0;
  const areValid = Math.min(notAfter, issued.notAfter) > nowMs;
  return areValid && source !== present.source ? source === 'own' : issued.notAfter > notAfter;
}

/** `local` is the choice among the certificates of this site. */
export function withAdopted(
  { domain, tls }: TlsSite,
  local: Choice,
  adopted: readonly Adopted[],
  nowMs: number,
): Choice {
  let best = local;
  for (const each of adopted) {
    if (each.domain !== domain || (tls === 'own' && each.source !== 'own') || !isBetter(each, best, nowMs)) continue;
    const { issued, previous = local.entry?.issued?.digest } = each;
    // An order may fail until DNS has followed the app. That matters only when the successor is due.
    const failure = isRenewable(issued, nowMs) && local.entry?.failure;
    const entry = { domain, issued, ...(previous && { previous }), ...(failure && { failure }) };
    best = { domain, source: issued.notAfter > nowMs ? each.source : local.source, entry };
  }
  return best;
}
