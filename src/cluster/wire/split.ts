import type { Packet } from '../packet.ts';

/**
 * Splits a packet that is too long for one datagram into two with the same content. Returns null if it cannot be
 * divided, which the limits in bounds.ts prevent. The news comes first, so that an accused node learns of the
 * accusation before it answers the ping.
 */
export function split(packet: Packet): readonly Packet[] | null {
  if (packet.channel === 'election') return null;
  const { message } = packet;
  switch (message.kind) {
    case 'ping':
    case 'ack':
    case 'ping-request':
      if (message.news.length === 0) return null;
      return [
        { ...packet, message: { kind: 'news', news: message.news } },
        { ...packet, message: { ...message, news: [] } },
      ];
    case 'news': {
      const [only] = message.news;
      // Two records with the longest texts leave no room for this address, which is only a hint.
      if (message.news.length === 1 && only !== undefined && only.seenAt !== null) {
        return [{ ...packet, message: { kind: 'news', news: [{ ...only, seenAt: null }] } }];
      }
      const [first, second] = halves(message.news);
      if (first.length === 0) return null;
      return [
        { ...packet, message: { kind: 'news', news: first } },
        { ...packet, message: { kind: 'news', news: second } },
      ];
    }
    case 'digest': {
      const sorted = message.entries.toSorted((a, b) => (a.id < b.id ? -1 : 1));
      const [first, second] = halves(sorted);
      const middle = second[0]?.id;
      if (first.length === 0 || middle === undefined) return null;
      return [
        { ...packet, message: { kind: 'digest', from: message.from, to: middle, entries: first } },
        { ...packet, message: { kind: 'digest', from: middle, to: message.to, entries: second } },
      ];
    }
    case 'want': {
      const [first, second] = halves(message.ids);
      if (first.length === 0) return null;
      return [
        { ...packet, message: { kind: 'want', ids: first } },
        { ...packet, message: { kind: 'want', ids: second } },
      ];
    }
    case 'nack':
      return null;
    default:
      return message satisfies never;
  }
}

function halves<T>(list: readonly T[]): [T[], T[]] {
  const middle = Math.floor(list.length / 2);
  return [list.slice(0, middle), list.slice(middle)];
}
