import { type Following, follow } from '../../cantal/query/follow.ts';
import { checkRules } from '../../cantal/query/rule.ts';
import type { Cantal } from '../../cantal/shell.ts';
import type { Stream } from '../../http/route.ts';

/**
 * `follow` for many readers with the same rules, such as several open copies of a page. The changes since a given scan
 * are computed once for all readers that know that scan.
 */
export function sharedFollow(cantal: Pick<Cantal, 'moment' | 'onScan'>): Cantal['follow'] {
  /** Results for the current scan, by rules and by the scan that the reader knows. */
  const answers = new Map<string, Following>();
  cantal.onScan(() => answers.clear());

  return (rules) => {
    const checked = checkRules(rules);
    if (checked.kind === 'bad') return { kind: 'refused', path: checked.path, reason: checked.reason };
    const name = JSON.stringify(rules);
    let after: number | null = null;
    return {
      kind: 'followed',
      next(budget) {
        const source = cantal.moment();
        const key = `${source.scanTimes[0]} ${after} ${name}`;
        const known = answers.get(key);
        const following = known ?? follow(checked.value, after)(source, budget);
        // A budget belongs to one client, and another may have more left.
        if (following.kind !== 'tooMuch') answers.set(key, following);
        if (following.kind === 'newer') after = following.timestamp;
        return following;
      },
    };
  };
}

/** Messages with equal values become the same object, so that they are serialised once. */
export function sharedMessages(stream: Stream): Stream {
  const known = new WeakMap<object, unknown>();
  const once = (message: unknown): unknown => {
    if (typeof message !== 'object' || message === null || !('values' in message)) return message;
    const values = message.values as object;
    if (!known.has(values)) known.set(values, message);
    return known.get(values);
  };
  return {
    ...stream,
    open: (query, send, socket) =>
      stream.open(query, (message) => send(typeof message === 'function' ? () => once(message()) : message), socket),
  };
}
