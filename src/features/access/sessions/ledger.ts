// The sessions of one name, as the shared record `sessions/NAME` keeps them. Hosts change it without a majority, because
// people must log in and end sessions during a fault too. So versions are merged, and an ending always wins.
import type { Json } from '../../../base/json.ts';
import { isEnded, lifetimeOf } from '../../../http/access/session.ts';
import { type Entry, type Ledger, sessionRecords } from './records.ts';

export const emptyLedger: Ledger = { open: [], ended: {}, endedUpTo: 0 };

/** With both, a ledger fits into a record. */
export const maxOpen = 50;
export const maxEnded = 300;

/** Null: the record has a form that this version does not know. */
export function readLedger(value: Json): Ledger | null {
  return value === null ? emptyLedger : sessionRecords.read(value);
}

function latestEndOf({ sinceMs, isPublished }: Entry): number {
  return sinceMs + lifetimeOf(isPublished).whole;
}

function endOf(entry: Entry): number {
  return Math.min(latestEndOf(entry), entry.usedMs + lifetimeOf(entry.isPublished).idle);
}

export function endingOf(entry: Entry): Partial<Ledger> {
  return { ended: { [entry.sinceMs]: latestEndOf(entry) } };
}

/** Omits what has expired. The result does not depend on the order of the versions. */
export function merged(versions: readonly Partial<Ledger>[], nowMs: number): Ledger {
  const all = versions.flatMap(({ ended = {} }) => Object.entries(ended)).filter(([, endMs]) => endMs >= nowMs);
  const newestFirst = [...new Map(all.sort(([a, endA], [b, endB]) => Number(b) - Number(a) || endA - endB))];
  // An ending that does not fit takes all older sessions with it, instead of being forgotten.
  const endedUpTo = Math.max(Number(newestFirst[maxEnded]?.[0] ?? 0), ...versions.map((each) => each.endedUpTo ?? 0));
  const endings = { endedUpTo, ended: Object.fromEntries(newestFirst.filter(([since]) => Number(since) > endedUpTo)) };
  const uses = versions
    .flatMap(({ open = [] }) => open)
    .filter((entry) => endOf(entry) >= nowMs && !isEnded(endings, entry.sinceMs))
    .sort((a, b) => a.usedMs - b.usedMs || (textOf(a) < textOf(b) ? -1 : 1));
  const latest = [...new Map(uses.map((entry) => [entry.sinceMs, entry])).values()];
  return { ...endings, open: latest.sort((a, b) => endOf(b) - endOf(a) || b.sinceMs - a.sinceMs).slice(0, maxOpen) };
}

function textOf({ tag, address, browser, isPublished }: Entry): string {
  return [tag, address, browser, isPublished].join('\n');
}
