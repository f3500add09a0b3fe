import type { StoredImage } from '../protocols.ts';
import type { Ticket } from '../trust/ticket.ts';
import type { PathRecord } from './ledger.ts';
import { type Authority, configProblem, signerText } from './rules.ts';

export interface PathFacts {
  /** Why the retention rules want the image; null: they do not. */
  readonly wanted: string | null;
  /** What uses it now. */
  readonly use: string | null;
  /** Why the current use, or the input of the retention rules, is not known. */
  readonly useProblem: string | null;
  readonly retentionProblem: string | null;
}

export interface Decision extends Pick<StoredImage, 'state' | 'reason'> {
  /** The ticket that the node follows. */
  readonly ticket: Ticket;
  /** Why the placed folder must go now; null: it stays, or there is none. */
  readonly discard: string | null;
}

/** What a node does with a path. */
export function decide(record: PathRecord, facts: PathFacts, authority: Authority): Decision {
  const { tickets, placed, refusal, deleted = 0 } = record;
  const uploads = tickets.filter(({ mode }) => mode !== 'remove');
  const allowed = (): readonly Ticket[] => uploads.filter((each) => configProblem(each, authority) === null);
  const isCurrent = uploads.some(({ id }) => id === placed?.id);
  // In a conflict, a node keeps what it has. A node that has nothing takes the oldest ticket.
  const choices = isCurrent ? uploads.filter(({ id }) => id === placed?.id) : allowed();
  const ticket = choices.findLast(({ id }) => id === choices[0]?.id) ?? tickets.at(-1)!;
  const result = (state: Decision['state'], reason: string | null = null, discard: string | null = null): Decision => ({
    ticket,
    state,
    reason,
    discard,
  });

  const [first = ticket] = tickets;
  if (placed !== undefined && !isCurrent && first.mode === 'remove') {
    const blocker = facts.use ?? facts.useProblem;
    if (blocker === null) return result('removed', null, `removed by ${signerText(first, authority)}`);
    return result(
      uploads.length === 0 ? 'removed' : 'refused',
      `the removed folder stays while it may be in use (${blocker})`,
    );
  }
  if (uploads.length === 0) return result('removed');
  if (facts.wanted === null && (placed === undefined || facts.retentionProblem === null)) {
    const reason = 'no retention rule keeps it';
    return result('removed', reason, placed === undefined ? null : reason);
  }
  const fetched = (): Decision =>
    refusal?.id === ticket.id && refusal.time >= ticket.time ? result('refused', refusal.reason) : result('wanted');
  if (isCurrent && placed?.damage !== undefined) return fetched();
  if (isCurrent) {
    const rival = uploads.find(({ id }) => id !== ticket.id);
    if (rival === undefined) return result('ready');
    return result(
      'conflict',
      `${signerText(rival, authority)} also uploaded other content (${rival.id.slice(0, 12)}) under this name`,
    );
  }
  if (choices.length === 0) return result('refused', configProblem(ticket, authority));
  if (placed !== undefined && authority.share.appendOnly) return result('refused', 'the share is append-only');
  if (deleted >= ticket.time && facts.use === null) return result('removed', 'it was deleted on this host');
  return fetched();
}
