import type { JsonObject } from '../../base/json.ts';
import { seeded } from '../../base/random.ts';
import { datacentersInput } from '../../datacenters/input.ts';
import type { Output } from '../../datacenters/report.ts';
import type { OwnFacts } from '../../datacenters/state.ts';
import { verdictsOf } from '../../datacenters/verdicts.ts';
import { type LinkEndpoint, type Path, VirtualLinks } from '../../datacenters/virtual-links.ts';
import { instancesByRole } from '../decide/guard.ts';
import { type ClusterView, during } from './cluster.ts';
import type { Plan } from './plan.ts';
import type { SimulatedSite } from './site.ts';

const usualDelayMs = 20;

function pathAt({ events }: Plan, from: string, to: string, atMs: number): Path {
  const faults = events.flatMap(({ tag, value }) => {
    if (tag !== 'Link' || !during(value, atMs)) return [];
    const isReverse = !value.oneWay && value.from === to && value.to === from;
    return isReverse || (value.from === from && value.to === to) ? [value] : [];
  });
  return {
    isCut: faults.some(({ delay, loss }) => delay === null && loss === null),
    delayMs: faults.findLast(({ delay }) => delay !== null)?.delay ?? usualDelayMs,
    jitterMs: 2,
    loss: Math.max(0, ...faults.map(({ loss }) => loss ?? 0)),
  };
}

/** Connects the leaders of the simulated sites with the real state machine of the links. */
export class SimulatedLinks {
  readonly network: VirtualLinks;
  readonly #keepers = new Map<SimulatedSite, LinkEndpoint>();

  constructor(plan: Plan, sites: readonly SimulatedSite[], seed: number) {
    this.network = new VirtualLinks({
      sites: [...plan.datacenters.keys()],
      random: seeded(seed),
      path: (...where) => pathAt(plan, ...where),
      wallMs: (name, atMs) => sites.find((site) => site.name === name)?.wallMs(atMs) ?? 0,
    });
  }

  /** Follows the site's leader. Returns `input.datacenters` for its round. */
  input(site: SimulatedSite, view: ClusterView | null): JsonObject | undefined {
    let keeper = this.#keepers.get(site);
    if (keeper !== undefined && keeper.links.self.node !== view?.leader.id) {
      this.network.stop(keeper, false);
      this.#keepers.delete(site);
    }
    if (view === null || site.name === null) return undefined;
    keeper = this.#keepers.get(site) ?? this.network.start(site.name, view.leader.id, factsOf(site, view));
    this.#keepers.set(site, keeper);
    return datacentersInput(keeper.links, this.network.nowMs) as unknown as JsonObject;
  }

  publish(site: SimulatedSite, view: ClusterView, output: Output): void {
    const keeper = this.#keepers.get(site);
    if (keeper === undefined) return;
    this.network.tell(keeper, { kind: 'facts', facts: factsOf(site, view) });
    this.network.tell(keeper, { kind: 'output', output });
  }
}

function factsOf({ nodes, last }: SimulatedSite, { leader, reached }: ClusterView): OwnFacts {
  const roles = [...instancesByRole(last?.data ?? {})].map(([role, instances]) => [role, { instances }]);
  return {
    leads: true,
    members: new Set(),
    figures: {
      leader: leader.hostname,
      nodes: { known: nodes.length, alive: reached.length },
      cpu: null,
      memory: null,
      errors: 0,
      roles: Object.fromEntries(roles),
    },
    expected: verdictsOf(last?.data).expected,
    forgotten: [],
  };
}
