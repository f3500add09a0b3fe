// What the guest has promised. It is kept outside the guest, so a power cut cannot change it.
import type { Activity, GuestEvent, Restore, Work } from './events.ts';

export interface Ledger {
  /** Acknowledged, and not undone by a restore. */
  readonly commits: readonly number[];
  /** What the last restore has undone. It must have kept that in a snapshot. */
  readonly undone: readonly number[];
  /** A restore that may still undo commits. */
  readonly restore: Restore | null;
  readonly running: Partial<Readonly<Record<Activity, Work>>>;
  readonly acknowledged: Partial<Readonly<Record<Activity, Work>>>;
  readonly broken: readonly string[];
}

export const emptyLedger: Ledger = {
  commits: [],
  undone: [],
  restore: null,
  running: {},
  acknowledged: {},
  broken: [],
};

function refuse(ledger: Ledger, ids: readonly number[], what: string): Ledger {
  if (ids.length === 0) return ledger;
  return { ...ledger, broken: [...ledger.broken, `${ids.length} commit(s) ${what}: ${ids.slice(0, 10).join(', ')}`] };
}

/** The database has shown which commits it has. */
function observed(ledger: Ledger, has: (id: number) => boolean): Ledger {
  const { restore, running } = ledger;
  const [commits, missing] = [ledger.commits.filter(has), ledger.commits.filter((id) => !has(id))];
  const isUndone = (id: number): boolean => restore !== null && id > restore.upTo && !commits.includes(restore.marker);
  const undone = missing.filter(isUndone);
  const isOver = running.restore === undefined;
  const next: Ledger = {
    ...ledger,
    commits,
    ...(undone.length > 0 && { undone }),
    restore: isOver || undone.length > 0 ? null : restore,
  };
  const lost = missing.filter((id) => !isUndone(id));
  const survivors = commits.filter((id) => isOver && id === restore?.marker);
  return refuse(refuse(next, lost, 'acknowledged and missing'), survivors, 'present after an acknowledged restore');
}

export function record(ledger: Ledger, event: GuestEvent): Ledger {
  switch (event.kind) {
    case 'begun': {
      const { work } = event;
      const running = { ...ledger.running, [work.activity]: work };
      return { ...ledger, running, ...(work.activity === 'restore' && { restore: work }) };
    }
    case 'acknowledged': {
      const { [event.work.activity]: _, ...running } = ledger.running;
      return { ...ledger, running, acknowledged: { ...ledger.acknowledged, [event.work.activity]: event.work } };
    }
    case 'commit': {
      const next = observed(ledger, (id) => id <= event.previous);
      return { ...next, commits: [...next.commits, event.id] };
    }
    case 'rows': {
      const [ids, saved] = [new Set(event.ids), new Set(event.saved)];
      const next = observed(ledger, (id) => ids.has(id));
      const lost = next.undone.filter((id) => !saved.has(id));
      return refuse({ ...next, undone: [] }, lost, 'undone by a restore and in no snapshot');
    }
    case 'recovered':
      return ledger;
    case 'failed':
      return { ...ledger, broken: [...ledger.broken, event.reason] };
    default:
      return event satisfies never;
  }
}
