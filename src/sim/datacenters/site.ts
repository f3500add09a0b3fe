import { leadershipOf } from '../../cluster/leadership.ts';
import type { NodeState } from '../../cluster/node.ts';
import { datacentersInput } from '../../datacenters/input.ts';
import { noOutput, type Output, readOutput } from '../../datacenters/report.ts';
import { keeperOf } from '../../datacenters/shell.ts';
import type { OwnFacts } from '../../datacenters/state.ts';
import { verdictsOf } from '../../datacenters/verdicts.ts';
import type { LinkEndpoint, VirtualLinks } from '../../datacenters/virtual-links.ts';
import { betweenRoundsMs, debounceMs } from '../../verwalter/decide/state.ts';
import { runIfSmall } from '../../verwalter/scheduler/engine.ts';
import type { SimNode, World } from '../model.ts';
import { calm } from '../network.ts';
import { world } from '../world.ts';
import schedulerLua from './scheduler.lua';

/** The parts of the policy's state that the invariants read. */
export interface Decided {
  readonly sites: Readonly<Record<string, { readonly verdict: string; readonly earlier?: readonly unknown[] }>>;
  readonly roles: { readonly web: { readonly run: number; readonly loans?: Readonly<Record<string, Loan>> } };
}

export interface Loan {
  readonly asked: number;
  readonly instances: number;
}

export interface Role {
  readonly wanted: number;
  readonly most: number;
  readonly total: number;
  readonly in_use: boolean | null;
}

export interface Round {
  readonly atMs: number;
  readonly keeper: LinkEndpoint;
  readonly role: Role;
  readonly state: Decided;
  readonly output: Output;
}

export const roundMs = 5_000;
/** How long an instance takes to start. */
const startMs = 3_000;

interface SiteOptions {
  readonly name: string;
  readonly nodes: number;
  readonly seed: number;
  readonly isCompared: boolean;
  readonly network: VirtualLinks;
  /** Replaces modules of the policy. */
  readonly library: Readonly<Record<string, string>> | undefined;
}

function siteWorld(seed: number, nodes: number): World {
  return world({ seed, nodes, weather: calm, remembers: true, election: { expectedPeers: nodes }, checked: false });
}

/**
 * A data centre: real gossip and elections, the real links, and the real policy on the leader. The schedule reaches the
 * next leader at once, because schedule-runs.ts covers its distribution.
 */
export class SimSite {
  readonly name: string;
  readonly world: World;
  readonly keepers = new Map<SimNode, LinkEndpoint>();
  /** The same nodes with the same faults, but without links. Null: they are not compared. */
  readonly alone: World | null;
  last: Round | null = null;
  readonly #network: VirtualLinks;
  readonly #sources: Readonly<Record<string, string>>;
  #schedule: unknown = null;
  #dueMs = 0;
  /** The instances that have started, and the count that they are approaching. */
  #instances = { running: 0, wanted: 0, sinceMs: 0 };

  constructor({ name, nodes, seed, isCompared, network, library }: SiteOptions) {
    this.name = name;
    this.world = siteWorld(seed, nodes);
    this.alone = isCompared ? siteWorld(seed, nodes) : null;
    this.#network = network;
    this.#sources = { ...library, 'main.lua': schedulerLua };
  }

  operate(act: (world: World) => void): void {
    act(this.world);
    if (this.alone !== null) act(this.alone);
  }

  crash({ index }: SimNode, hasPower: boolean): void {
    const node = this.world.nodes[index] as SimNode;
    const keeper = this.keepers.get(node);
    if (keeper !== undefined) this.#network.stop(keeper, hasPower);
    this.keepers.delete(node);
    this.operate((world) => world.crash(index));
  }

  cutPower(): void {
    for (const node of this.world.nodes) this.crash(node, false);
    this.#instances = { running: 0, wanted: 0, sinceMs: 0 };
  }

  leader(): readonly [SimNode, LinkEndpoint] | undefined {
    return [...this.keepers].find(([, { links }]) => links.facts.leads);
  }

  running(): number {
    const { running, wanted, sinceMs } = this.#instances;
    return this.#network.nowMs - sinceMs >= startMs ? wanted : Math.min(running, wanted);
  }

  hurry(): void {
    const soonMs = Math.max(this.#network.nowMs + debounceMs, (this.last?.atMs ?? 0) + betweenRoundsMs);
    this.#dueMs = Math.min(this.#dueMs, soonMs);
  }

  /** Starts and stops keepers as the agent does. */
  followElection(): void {
    for (const node of this.world.nodes) {
      if (node.state === null) continue;
      const leadership = leadershipOf(node.state.election);
      const leads = leadership.role === 'leader';
      const leaderId = leadership.role === 'follower' ? leadership.leaderId : leads ? node.id : null;
      const keeps = keeperOf(leaderId, leaderId === null ? [node.id, ...livingOf(node.state)] : []) === node.id;
      const keeper = this.keepers.get(node);
      if (keeper === undefined) {
        if (keeps) this.keepers.set(node, this.#network.start(this.name, node.id, this.#facts(node.state)));
      } else if (!keeps) {
        this.#network.stop(keeper, true);
        this.keepers.delete(node);
      } else if (keeper.links.facts.leads !== leads) {
        this.#network.tell(keeper, { kind: 'facts', facts: this.#facts(node.state) });
      }
    }
  }

  /** Runs a round if one is due. */
  round(role: Role, wallMs: number): Round | null {
    const { nowMs } = this.#network;
    const [node, keeper] = this.leader() ?? [];
    if (keeper === undefined || node?.state == null || (nowMs < this.#dueMs && keeper === this.last?.keeper))
      return null;
    this.#network.tell(keeper, { kind: 'facts', facts: this.#facts(node.state) });
    const input = {
      now: wallMs,
      parents: this.#schedule === null ? [] : [this.#schedule],
      runtime: { web: { ...role, running: this.running() } },
      datacenters: datacentersInput(keeper.links, nowMs),
    };
    const run = runIfSmall({ sources: this.#sources, input, seed: 0 }, 60_000);
    if (run === null || !run.ok) throw new Error(`the scheduler of ${this.name} fails with ${JSON.stringify(input)}`);
    this.#schedule = JSON.parse(run.text ?? '');
    const { state } = this.#schedule as { readonly state: Decided };
    // The time lets an invariant tell which of two reports is newer.
    const output = { ...readOutput(run.datacenters).output, data: { at: nowMs } };
    this.#network.tell(keeper, { kind: 'output', output });
    const wanted = state.roles.web.run;
    if (wanted !== this.#instances.wanted) this.#instances = { running: this.running(), wanted, sinceMs: nowMs };
    this.#dueMs = nowMs + roundMs;
    this.last = { atMs: nowMs, keeper, role, state, output };
    return this.last;
  }

  /** Reports 12 KiB of further roles, and a request that differs each time. */
  chatter(): void {
    const [, keeper] = this.leader() ?? [];
    if (keeper === undefined || keeper !== this.last?.keeper) return;
    const { output = noOutput } = this.last;
    const filler = Array.from({ length: 300 }, (_, index) => [`role-${index}`, { running: index, room: index }]);
    const request = { instances: Math.floor(this.#network.nowMs), lease_ms: 60_000 };
    const requests = [...keeper.links.sites.keys()].map((site) => [site, { ...output.requests[site], chat: request }]);
    const roles = { ...output.roles, ...Object.fromEntries(filler) };
    this.#network.tell(keeper, {
      kind: 'output',
      output: { ...output, roles, requests: Object.fromEntries(requests) },
    });
  }

  #facts(state: NodeState): OwnFacts {
    const nodes = { known: this.world.nodes.length, alive: livingOf(state).length + 1 };
    return {
      leads: state.election.role.kind === 'leader',
      members: new Set(),
      figures: { leader: '', nodes, cpu: null, memory: null, errors: 0, roles: {} },
      expected: verdictsOf(this.#schedule).expected,
      forgotten: [],
    };
  }
}

function livingOf({ gossip }: NodeState): readonly string[] {
  return [...gossip.peers].flatMap(([id, { record }]) => (record.liveness === 'alive' ? [id] : []));
}
