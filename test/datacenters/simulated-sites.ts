import { seeded } from '../../src/base/random.ts';
import type { DatacentersView, SiteView } from '../../src/datacenters/api.ts';
import { Traffic } from '../../src/datacenters/traffic.ts';
import { linksView } from '../../src/datacenters/views.ts';
import { type Path, VirtualLinks } from '../../src/datacenters/virtual-links.ts';
import { SimSite } from '../../src/sim/datacenters/site.ts';

const stepMs = 250;
const epochMs = 1_800_000_000_000;

/** Sites of three nodes, 300 ms apart, with real elections and links and the default policy. 18 web fit into each. */
export class SimulatedSites {
  /** The instances that the load of a site asks for. Default: 6. */
  readonly wanted: Record<string, number> = {};
  fault: (from: string, to: string) => Partial<Path> = () => ({});
  readonly #network: VirtualLinks;
  readonly #sites: readonly SimSite[];

  /** Returns after the elections, when the sites know each other. */
  constructor(...names: readonly string[]) {
    const network = new VirtualLinks({
      sites: names,
      random: seeded(1),
      path: (from, to) => ({ isCut: false, delayMs: 150, jitterMs: 2, loss: 0, ...this.fault(from, to) }),
      wallMs: (_site, atMs) => epochMs + atMs,
    });
    this.#network = network;
    this.#sites = names.map(
      (name, seed) => new SimSite({ name, nodes: 3, seed, isCompared: false, network, library: undefined }),
    );
    for (const { world } of this.#sites) for (const { index } of world.nodes) world.start(index);
    this.pass(60);
  }

  site(name: string): SimSite {
    return this.#sites.find((site) => site.name === name) as SimSite;
  }

  /** Calls `check` after each quarter of a second. */
  pass(seconds: number, check: () => void = () => {}): void {
    for (let passedMs = 0; passedMs < seconds * 1000; passedMs += stepMs) {
      const nowMs = this.#network.nowMs + stepMs;
      this.#network.runTo(nowMs);
      for (const site of this.#sites) {
        site.operate((world) => world.runTo(nowMs));
        site.followElection();
        site.round({ wanted: this.wanted[site.name] ?? 6, most: 18, total: 0, in_use: null }, epochMs + nowMs);
      }
      check();
    }
  }

  /** That of its leader. */
  view(name: string): DatacentersView {
    const site = this.site(name);
    const [, keeper] = site.leader() ?? [];
    if (keeper === undefined) throw new Error(`${name} has no leader`);
    const verdicts = Object.entries(site.last?.state.sites ?? {});
    const lost = verdicts.flatMap(([other, { verdict }]) => (verdict === 'fine' ? [] : other));
    const { nowMs } = this.#network;
    return {
      ...linksView({ links: keeper.links, traffic: new Traffic(), lost, granted: new Map(), nowMs }),
      refused: 0,
    };
  }

  sees(name: string, other: string): SiteView | undefined {
    return this.view(name).sites.find((site) => site.name === other);
  }
}
