import { tryParseJson } from '../base/json.ts';
import { tryParse } from '../base/schema.ts';
import type { Stream } from '../http/route.ts';
import { querySchema } from './messages.ts';
import { type Budget, type CostLimit, costLimit } from './query/cost.ts';
import { maxSamplesPerQuery } from './query/extract.ts';
import type { Following } from './query/follow.ts';
import type { Cantal } from './shell.ts';

/**
 * Continuous queries. The client sends {"rules": {ID: rule}}, as often as it likes. It gets the complete answer at
 * once, and the changes after each scan: {"timestamp", "after", "appends", "values"} or {"error"}
 * (src/cantal/query/follow.ts). Changes that a slow client has missed are part of its next message, so it always has
 * all data.
 */
export function queryStream(cantal: Pick<Cantal, 'follow' | 'onScan'>, cost: CostLimit = costLimit()): Stream {
  return {
    path: '/v1/stream',
    shows: {},
    summary: 'WebSocket: send {"rules": {ID: rule}}; the answer comes at once, and after each scan what is new',
    open(_query, send, { remoteAddress }) {
      let next: ((budget: Budget) => Following) | null = null;
      let refused: string | null = null;
      const message = () => {
        if (refused !== null) {
          const error = refused;
          refused = null;
          return { error };
        }
        // A client that has used up its budget must wait. The next answer includes what it misses.
        if (next === null || cost.refusal(remoteAddress) !== null) return null;
        const budget = { samples: maxSamplesPerQuery };
        const following = next(budget);
        cost.charge(remoteAddress, maxSamplesPerQuery - budget.samples);
        if (following.kind === 'nothing') return null;
        if (following.kind === 'newer') {
          const { timestamp, after, appends, values } = following;
          return { timestamp, after, appends, values };
        }
        next = null;
        return { error: `rules.${following.rule}: ${following.reason}` };
      };
      const leave = cantal.onScan(() => send(message));
      return {
        receive(text) {
          const asked = tryParse(querySchema, tryParseJson(text));
          const followed = asked === undefined ? null : cantal.follow(asked.rules);
          if (followed?.kind === 'followed') next = followed.next;
          else {
            next = null;
            refused = followed === null ? 'a message is {"rules": {ID: rule}}' : `${followed.path}: ${followed.reason}`;
          }
          send(message);
        },
        leave,
      };
    },
  };
}
