import type { GraphqlService } from '../../http/graphql/service.ts';
import { tooMuchAsked } from '../query/cost.ts';
import { maxSamplesPerQuery } from '../query/extract.ts';
import { type Context, rootOf, type World } from './resolve.ts';
import { schema } from './schema.ts';

/** Half of the cost of two lists of all cgroups with all their processes, or of a few queries of history. */
const weights = {
  lists: new Set(['processes', 'cgroups', 'peers', 'hosts', 'series', 'tips', 'chart']),
  // These fields read history.
  queries: new Set(['metrics', 'remote']),
};

export function serviceOf(world: World): GraphqlService {
  return {
    schema,
    root: rootOf(world),
    weights,
    begin(remoteAddress) {
      const waitSeconds = world.cost.refusal(remoteAddress);
      if (waitSeconds !== null) return { waitSeconds, reply: tooMuchAsked(waitSeconds) };
      const budget = { samples: maxSamplesPerQuery };
      return {
        context: { budget } satisfies Context,
        end: () => world.cost.charge(remoteAddress, maxSamplesPerQuery - budget.samples),
      };
    },
    onEvent(happened) {
      const leaveScans = world.cantal.onScan(() =>
        happened((roots) => roots.has('status') || roots.has('local') || roots.has('metrics')),
      );
      const leavePeers = world.onPeers(() => happened((roots) => roots.has('peers')));
      return () => {
        leaveScans();
        leavePeers();
      };
    },
    report: world.report,
  };
}
