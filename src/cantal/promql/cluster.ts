// PromQL over the whole cluster. Each host sends the samples that an expression selects, and the asked agent evaluates it.
import { groupBy } from '../../base/group-by.ts';
import { BadInput, parse } from '../../base/schema.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import { json, problem, type Route } from '../../http/route.ts';
import { type CostLimit, clusterQueryCost } from '../query/cost.ts';
import { maxSamplesPerQuery } from '../query/extract.ts';
import type { ClusterMember } from '../remote/by-host.ts';
import { type PeerPost, pull } from '../remote/pull.ts';
import type { Cantal } from '../shell.ts';
import type { Matcher } from './ast.ts';
import { catalogs } from './catalog.ts';
import { promqlContract as contract } from './contract.ts';
import { isOfHost, partOf, type Question, questionOf, type Select, unpack } from './host-part.ts';
import { itemSchemas } from './messages.ts';
import type { Notes } from './notes.ts';
import { apiRoutes } from './routes.ts';
import type { Series } from './storage.ts';
import { Unanswerable } from './vector.ts';

export interface ClusterPromqlOptions {
  readonly cantal: Pick<Cantal, 'moment'>;
  readonly id: string;
  readonly hostname: string;
  /** The other hosts. */
  readonly members: () => readonly Pick<ClusterMember, 'id' | 'addr' | 'hostname' | 'liveness'>[];
  readonly http: PeerPost;
  readonly cost: CostLimit;
  readonly nowMs?: () => number;
  readonly deadlineMs?: number;
}

/** Of all hosts together, because the control loop evaluates them. */
const maxSamples = 4_000_000;
const maxBytes = 32 * 1024 * 1024;
const maxNamed = 10;

export function clusterPromqlRoutes(options: ClusterPromqlOptions): readonly Route[] {
  const { cantal, hostname, http, cost, nowMs = Date.now, deadlineMs = 5_000 } = options;
  const catalogOf = catalogs();
  const ownPart = (question: Question, host: string) => {
    const source = cantal.moment();
    return partOf(question, host, { source, catalog: catalogOf(source) }, nowMs());
  };

  /** The parts of the hosts that the selectors can match. `make` gets their number. */
  async function gather<T>(
    selectors: readonly (readonly Matcher[])[],
    make: (hosts: number) => Question,
    read: (part: readonly unknown[]) => T,
    notes: Notes,
  ): Promise<readonly T[]> {
    const peers = namedPeers(options).filter(({ host }) => selectors.some((each) => isOfHost(each, host)));
    const question = make(peers.length + 1);
    const own = read(ownPart(question, hostname));
    const renamed = Object.fromEntries(
      peers.flatMap(({ id, host, hostname }) => (host === hostname ? [] : [[id, host]])),
    );
    const answers = await pull(
      peers.filter(({ liveness }) => liveness !== 'dead'),
      {
        deadlineMs,
        maxBytes,
        async ask(request) {
          const reply = await askPeer(http, contract, 'POST /v1/peer/promql', {
            ...request,
            body: { question, renamed },
          });
          return 'part' in reply ? { part: read(reply.part) } : reply;
        },
      },
    );
    const silent = peers.flatMap(({ id, host }) => (answers.has(id) ? [] : host));
    const more = silent.length > maxNamed ? ` and ${silent.length - maxNamed} more` : '';
    if (silent.length > 0)
      notes.warn(`no answer from ${silent.slice(0, maxNamed).join(', ')}${more}`, 'their series are missing');
    const others = peers.map(({ id, host }) => {
      const answer = answers.get(id) ?? { part: read(partOf(question, host, null, nowMs())) };
      if ('refused' in answer) throw new Unanswerable(`${host}: ${answer.refused}`);
      return answer.part;
    });
    return [own, ...others];
  }

  const api = apiRoutes({
    prefix: '/v1/cluster',
    cost,
    nowMs,
    async items(listing, budget, notes) {
      budget.samples -= clusterQueryCost / 10;
      const selectors = listing.selectors.length === 0 ? [[]] : listing.selectors;
      return (
        await gather(
          selectors,
          () => listing,
          (part): readonly unknown[] => parse(itemSchemas[listing.kind], part),
          notes,
        )
      ).flat();
    },
    async storage(plan, budget, notes) {
      const selects: Select[] = [];
      plan({
        select(matchers, fromMs, toMs) {
          selects.push({ matchers, fromMs, toMs });
          return [];
        },
      });
      const share = (hosts: number) => Math.min(maxSamplesPerQuery, Math.floor(maxSamples / hosts));
      const make = (hosts: number): Question => ({ kind: 'samples', selects, mostSamples: share(hosts) });
      const parts = await gather(
        selects.map(({ matchers }) => matchers),
        make,
        (part) => part.map(unpack),
        notes,
      );
      const found = selects.map((_, index): readonly Series[] => parts.flatMap((part) => part[index] ?? []));
      budget.samples -= found.flat().reduce((sum, { values }) => sum + values.length, clusterQueryCost / 10);
      // The evaluation selects in the same order as the plan.
      return { select: () => found.shift() ?? [] };
    },
  });

  const forPeers = route(contract, 'POST /v1/peer/promql', ({ body: { question, renamed } }) => {
    try {
      return json({ part: ownPart(questionOf(question), renamed[options.id] ?? hostname) });
    } catch (error) {
      if (error instanceof Unanswerable) return json({ refused: error.message });
      if (error instanceof BadInput) return problem(400, `invalid question: ${error.message}`);
      throw error;
    }
  });
  return [...api, forPeers];
}

/** A reinstalled host is a new member with the name of a dead one. Living hosts with one name are told apart by their id. */
function namedPeers({ members, hostname }: ClusterPromqlOptions) {
  return [...groupBy(members(), (member) => member.hostname)].flatMap(([name, all]) => {
    const living = all.filter(({ liveness }) => liveness !== 'dead');
    const counted = living.length > 0 || name === hostname ? living : all.slice(0, 1);
    const isUnique = counted.length === 1 && name !== hostname;
    return counted.map((member) => ({ ...member, host: isUnique ? name : `${name}-${member.id.slice(0, 8)}` }));
  });
}
