// One site of the simulation: the real scheduler and the real reports, with a model of the election and of sync.

import type { PartnerLimits, StandbysView } from '../../../src/apps/model/standby-view.ts';
import { appsStateOf } from '../../../src/apps/model/state.ts';
import type { JsonObject } from '../../../src/base/json.ts';
import { isCleared } from '../../../src/features/sites/standby/clearance.ts';
import { type Knowledge, pairView, partnerFacts } from '../../../src/features/sites/standby/facts.ts';
import { readSiteReport, type SiteReport } from '../../../src/features/sites/standby/messages.ts';
import { originOf, ownReport, pairsOf, refusalsOf } from '../../../src/features/sites/standby/report.ts';
import { bootWaitMs } from '../../../src/lithos/tree/boot-wait.ts';
import { Shop } from '../scheduled.ts';
import { SimulatedHost } from './host.ts';

export class Site extends Shop {
  readonly name: string;
  readonly other: string;
  readonly machines = new Map<string, SimulatedHost>();
  limits: PartnerLimits = {};
  isRecovering = false;
  secretsVersion = 0;
  /** By host: how far the clock of its scheduler is ahead. */
  readonly skewMs = new Map<string, number>();
  /** What its leader has in memory. */
  memory = { told: null as SiteReport | null, heardMs: 0, sinceMs: this.nowMs, files: {} as Record<string, string> };
  /** Those of the other site. */
  routers: Knowledge['routers'];
  routersAnswer = false;
  #epoch = 1;
  #lastInput = '';

  constructor(name: string, other: string, hosts: number) {
    super(hosts);
    [this.name, this.other] = [name, other];
    for (const host of this.hosts.keys()) this.machines.set(host, new SimulatedHost(`${name}-${host}`));
  }

  get app() {
    return this.state.apps.shop;
  }

  get living() {
    return [...this.machines].filter(([name]) => !this.host(name).isDead);
  }

  get hasLeader() {
    return !this.host(this.leader).isDead && this.living.length > this.hosts.size / 2;
  }

  /** A new leader merges the schedules of the hosts that it sees, and knows nothing about the other site. */
  elect(leader: string): void {
    this.#epoch += 1;
    this.leader = leader;
    this.parents = [...new Set(this.living.flatMap(([, { held }]) => (held ? [held as JsonObject] : [])))];
    this.memory = { told: null, heardMs: 0, sinceMs: this.nowMs, files: {} };
    this.#lastInput = '';
  }

  switchOff(name: string): void {
    this.host(name).isDead = true;
    Object.assign(this.machines.get(name) ?? {}, { isWriting: false, sent: undefined });
  }

  switchOn(name: string): void {
    const machine = this.machines.get(name) as SimulatedHost;
    [this.host(name).isDead, machine.bootedMs] = [false, this.nowMs];
    if (this.hasLeader && machine.held) this.parents = [...new Set([...this.parents, machine.held as JsonObject])];
  }

  report(): SiteReport {
    const figures = { shop: { credentials: 'same' } };
    return readSiteReport(JSON.parse(JSON.stringify({ ...ownReport(this.#viewpoint()), figures })));
  }

  /** As fetcher.ts does. */
  fetchFrom(other: Site): void {
    if (this.app?.standby?.role !== 'standby') return;
    for (const kept of other.app?.releases ?? []) {
      const release = other.releases.shop?.[kept.id]?.release;
      if (release) this.upload(release);
      this.memory.files[originOf(kept)] = kept.id;
    }
  }

  standbys(): StandbysView {
    const apps = pairsOf(this.state).map((app) => [app.name, pairView(app, this.#knowledge(), {}, this.nowMs)]);
    return { here: this.name, partners: [], apps: Object.fromEntries(apps) };
  }

  override input(buttons: readonly object[]): JsonObject {
    for (const [name, machine] of this.machines) this.host(name).more = machine.facts();
    const input = super.input(buttons);
    const hosts = input.hosts as Record<string, object>;
    for (const [name, { id }] of this.machines) hosts[name] = { ...hosts[name], id };
    const standby = {
      here: this.name,
      accepted: { [this.other]: true, lon: true },
      sites: { [this.other]: partnerFacts(this.#knowledge()) },
    };
    hosts[this.leader] = { ...hosts[this.leader], standby: JSON.parse(JSON.stringify(standby)) };
    // The scheduler takes the id of a dead host from here. With another one, it would not wait for that host.
    const peers = Object.values(input.peers as Record<string, { hostname: string }>).map((peer) => [
      this.machines.get(peer.hostname)?.id,
      peer,
    ]);
    return { ...input, peers: Object.fromEntries(peers), now: this.#leaderMs(), epoch: this.#epoch };
  }

  /** One second. `lagging` hosts do not get the schedule. Like the agent, it skips a round that would change nothing. */
  async tick(buttons: readonly object[], lagging: readonly string[]): Promise<readonly unknown[]> {
    const { now: _, ...grounds } = this.hasLeader ? this.input(buttons) : {};
    const text = JSON.stringify(grounds);
    const isDue =
      text !== this.#lastInput ||
      this.#leaderMs() >= (this.state.wake ?? Number.POSITIVE_INFINITY) ||
      this.living.some(([, { held }]) => held !== this.parents[0]);
    this.#lastInput = text;
    for (const [name, host] of this.hosts) host.isStuck = name !== this.leader && lagging.includes(name);
    const runs = this.hasLeader && isDue;
    const answers = runs ? await this.round(...buttons) : [];
    if (!runs) this.nowMs += 1_000;
    for (const [name, machine] of this.living) {
      const host = this.host(name);
      const isCurrent = this.hasLeader && !host.isStuck;
      if (isCurrent) [machine.held, machine.state] = [this.parents[0], appsStateOf(this.parents[0])];
      const hasWaited = this.nowMs - (machine.bootedMs ?? 0) >= bootWaitMs;
      if (hasWaited || (isCurrent && isCleared(machine.state, this.standbys()))) machine.bootedMs = null;
      machine.run(
        [...host.running.keys()].some((key) => key.startsWith('shop/db-')),
        this.nowMs,
      );
      if (isCurrent) machine.tend(this.nowMs);
    }
    return answers;
  }

  #leaderMs(): number {
    return this.nowMs + (this.skewMs.get(this.leader) ?? 0);
  }

  #viewpoint() {
    return {
      state: this.state,
      here: this.name,
      site: this.other,
      limits: this.limits,
      roles: [],
      isRecovering: this.isRecovering,
      secretsVersion: () => this.secretsVersion,
      told: this.memory.told,
    };
  }

  #knowledge(): Knowledge {
    const { told, heardMs, sinceMs, files } = this.memory;
    const isCurrent = this.nowMs - heardMs < 13_000;
    return {
      ...{ told, isCurrent, silence: 'It is silent.', routers: this.routers, files: { shop: files } },
      here: this.name,
      answers: isCurrent || this.routersAnswer || this.nowMs - sinceMs < 15_000,
      hasWaited: this.nowMs - sinceMs >= 30_000,
      refusals: refusalsOf(this.#viewpoint()),
      figures: { shop: { credentials: 'same' } },
    };
  }
}
