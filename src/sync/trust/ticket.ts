import { readStatement, type StatementOf } from './statement.ts';
import { formatNames, ticketFields } from './stored.ts';

const format = formatNames.ticket;
export const maxIndexBytes = 256 * 1024 * 1024;

/** A signed statement that an image belongs at a path. */
export type Ticket = StatementOf<typeof ticketFields>;

export type TicketFields = Omit<Ticket, 'signed' | 'key'>;

export function ticketText({ cluster, path, mode, id, bytes, indexBytes, time }: TicketFields): string {
  return `${JSON.stringify({ format, cluster, path, mode, id, bytes, indexBytes, time })}\n`;
}

/** Does not verify the signature. Null: the ticket is malformed. */
export function readTicket(value: unknown): Ticket | null {
  const ticket = readStatement(value, ticketFields);
  return ticket !== null && ticket.indexBytes <= maxIndexBytes ? ticket : null;
}

export function readTickets(values: readonly unknown[]): readonly Ticket[] {
  return values.flatMap((value) => readTicket(value) ?? []);
}

export function sameTicket(a: Ticket, b: Ticket): boolean {
  return a.key === b.key && a.signed.text === b.signed.text;
}

function olderFirst(a: Ticket, b: Ticket): number {
  const rank = ({ id, key, signed }: Ticket): string => `${id} ${key} ${signed.text}`;
  return a.time - b.time || (rank(a) < rank(b) ? -1 : rank(a) > rank(b) ? 1 : 0);
}

/**
 * The tickets of one path that still count, oldest first. `replace` and `remove` cancel all older tickets. An `append`
 * cancels only an older `append` of the same content and key. The result does not depend on the order of arrival.
 */
export function currentTickets(tickets: readonly Ticket[]): readonly Ticket[] {
  const sorted = tickets.toSorted(olderFirst);
  const rest = sorted.slice(
    Math.max(
      0,
      sorted.findLastIndex(({ mode }) => mode !== 'append'),
    ),
  );
  return rest.filter(
    ({ mode, id, key }, index) =>
      mode !== 'append' || !rest.slice(index + 1).some((later) => later.id === id && later.key === key),
  );
}

export function isNews(known: readonly Ticket[], ticket: Ticket): boolean {
  return !known.some((each) => sameTicket(each, ticket)) && currentTickets([...known, ticket]).includes(ticket);
}
