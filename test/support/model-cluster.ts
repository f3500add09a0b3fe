import type { AppFacts, InstanceFacts, RequestCounts } from '../../src/apps/model/host-facts.ts';
import type { Program, Release, ReleaseProcess } from '../../src/apps/model/release.ts';
import { type AppsState, appsOf, appsStateOf, specOf, stateKey } from '../../src/apps/model/state.ts';
import { includedScheduler } from '../../src/apps/policy/library.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { runInput } from '../../src/verwalter/round/run-input.ts';
import { timezonesFor } from '../../src/verwalter/round/timezones.ts';
import { runWithApps } from './run-with-apps.ts';

export function programOf(image: string): Program {
  return { image, config: '/config/web.yaml', memory: 2 ** 29, cpu: 0.1, reaches: [], labels: {} };
}

export function processOf(image: string, more: Partial<ReleaseProcess> = {}): ReleaseProcess {
  const update = { watchMs: 10_000, readyWithinMs: 60_000, drainMs: 30_000, order: 'start-first' } as const;
  return {
    ...programOf(image),
    port: 'find',
    check: '/',
    volumes: [],
    update,
    ...more,
  };
}

export function releaseOf(image: string, more: Partial<Release> = {}): Release {
  const app = more.app ?? 'shop';
  return {
    format: 2,
    app,
    by: 'anna',
    image,
    processes: { web: processOf(image, { instances: 3 }) },
    jobs: {},
    secrets: {},
    routes: [{ domain: `${app}.test`, path: '/', process: 'web' }],
    redirects: [],
    static: {},
    limits: { bodyBytes: 2 ** 20, timeMs: 60_000 },
    tls: 'off',
    ...more,
  };
}

/** A schedule as versions up to 0.5.0 store it, without the `unknown` keys at any depth. */
export function inFirstFormat(schedule: JsonObject, unknown: readonly string[] = []): JsonObject {
  const stored = JSON.parse(JSON.stringify(schedule, (key, value) => (unknown.includes(key) ? undefined : value)));
  delete stored.state[stateKey].format;
  return stored;
}

export interface ModelHost {
  memory: number;
  labels: Record<string, string>;
  isDead: boolean;
  /** It applies no schedule. */
  isStuck: boolean;
  drained?: string | undefined;
  more: Partial<AppFacts>;
  serial: number;
  /** The image of each `APP/LITHOS-PROCESS`. */
  running: Map<string, string>;
  /** How often each has been restarted in place. */
  runs?: Map<string, number>;
}

/** A key of a button, for what the agent adds to its action: the rights of the sender. */
export const besideButton = Symbol('beside the button');

const noRequests: Omit<RequestCounts, 'since'> = {
  ...{ requests: 0, errors: 0, requests_before: 0, errors_before: 0 },
  ...{ timeouts: 0, accepted: 0, refused: 0, accepted_before: 0, refused_before: 0 },
};

type Entry = { image: string; instances?: number; 'keep-files'?: { run: number } };
type Nodes = Record<string, { roles: Record<string, { processes?: Record<string, Entry> }> }>;

/** The included scheduler with simulated hosts and time, for its benchmark and its tests. */
export class ModelCluster {
  readonly hosts = new Map<string, ModelHost>();
  readonly images = new Set<string>();
  releases: Record<string, Record<string, { release: Release }>> = {};
  sources: Readonly<Record<string, string>> = { 'main.lua': includedScheduler };
  parents: readonly JsonObject[] = [];
  runner: Parameters<typeof runInput>[0]['runner'] = { run: runWithApps };
  leader = 'h1';
  /** The version of each host that has an older one than the leader. */
  outdated: Record<string, string> | undefined;
  /** 2027-01-15, 08:00 UTC. */
  nowMs = 1_800_000_000_000;
  /** What a host reports about an instance. */
  behave: (image: string, name: string) => InstanceFacts = () => ({ ready: true, port: 3000 });
  /** Of each router during a watch. */
  requests: Partial<RequestCounts> | null = {};

  constructor(count: number, memory = 2 ** 34) {
    for (let index = 1; index <= count; index++) {
      this.hosts.set(`h${index}`, {
        memory,
        labels: {},
        isDead: false,
        isStuck: false,
        more: {},
        serial: 0,
        running: new Map(),
      });
    }
  }

  get state(): AppsState {
    return appsStateOf(this.parents[0]) ?? { apps: {}, hosts: {}, serial: 0 };
  }

  /** Returns the button that deploys it. */
  upload(release: Release): JsonObject {
    const { app, image, processes } = release;
    this.releases[app] = { ...this.releases[app], [image]: { release } };
    for (const each of [release, ...Object.values(processes)]) this.images.add(`/apps/${app}/${each.image}`);
    return { role: app, action: 'deploy', release: image };
  }

  /** Undefined: sync does not know the host. */
  imagesOn(_host: string): readonly string[] | undefined {
    return [...this.images];
  }

  input(buttons: readonly object[]): JsonObject {
    const byHost = (value: (host: ModelHost, name: string) => unknown) =>
      Object.fromEntries([...this.hosts].map(([name, host]) => [name, value(host, name)]));
    const input = {
      now: this.nowMs,
      current_host: this.leader,
      current_id: this.leader,
      outdated: this.outdated,
      parents: this.parents,
      actions: Object.fromEntries(
        buttons.map((button, index) => [index + 1, { ...Reflect.get(button, besideButton), button }]),
      ),
      runtime: { releases: this.releases },
      peers: byHost(({ isDead }, hostname) =>
        hostname === this.leader ? undefined : { hostname, liveness: isDead ? 'dead' : 'alive' },
      ),
      timezones: timezonesFor(this.parents, this.nowMs),
      drained: byHost(({ drained }) => drained),
      images: byHost((_, name) => this.imagesOn(name)),
      hosts: byHost((host, name) => ({
        cpu: 4,
        memory: host.memory,
        labels: host.labels,
        apps: this.#factsOf(host, name),
      })),
    };
    return JSON.parse(JSON.stringify(input));
  }

  /** Runs a round one second after the last one, lets the hosts apply it, and returns the answers. */
  async round(...buttons: readonly object[]): Promise<readonly unknown[]> {
    this.nowMs += 1_000;
    const { outcome, log } = await runInput({
      runner: this.runner,
      sources: this.sources,
      input: this.input(buttons),
      strictScheduler: true,
      strictSchedule: true,
    });
    if (!outcome.ok) throw new Error(`${outcome.error}\n${log}`);
    this.parents = [outcome.data];
    for (const [name, host] of this.hosts) {
      if (host.isDead || host.isStuck) continue;
      const roles = Object.entries((outcome.data.nodes as Nodes)[name]?.roles ?? {});
      const entries = roles.flatMap(([app, { processes = {} }]) =>
        Object.entries(processes).flatMap(([process, entry]) =>
          entry.instances === 0 ? [] : [[`${app}/${process}`, entry] as const],
        ),
      );
      host.running = new Map(entries.map(([name, { image }]) => [name, image]));
      host.runs = new Map(entries.map(([name, entry]) => [name, entry['keep-files']?.run ?? 0]));
      host.serial = this.state.serial;
    }
    return buttons.map((_, index) => outcome.answers[index + 1]);
  }

  #factsOf({ serial, running, runs, more }: ModelHost, name: string): AppFacts {
    const apps = appsOf(this.state);
    const { requests } = this;
    return {
      address: `10.0.0.${name.slice(1)}`,
      router: 80,
      architecture: 'amd64',
      sightings: Object.fromEntries(
        [...this.hosts].flatMap(([other, { isDead }]) => (isDead ? [[other, { presence: 'absent' } as const]] : [])),
      ),
      problem: undefined,
      applied: { doors: serial, roles: serial, routes: serial },
      instances: Object.fromEntries(
        [...running].map(([instance, image]) => [
          instance,
          { ...(runs?.get(instance) && { run: runs.get(instance) }), ...this.behave(image, instance) } as InstanceFacts,
        ]),
      ),
      // It carries out each claim at once, and keeps no folder of a volume that has left.
      volumes: Object.fromEntries(
        Object.values(this.state.apps).flatMap((app) =>
          Object.entries(app.identities).flatMap(([volume, { host, id, generation, used = 0 }]) =>
            host === name ? [[`${app.name}/${volume}`, { id, generation, used, state: 'original' } as const]] : [],
          ),
        ),
      ),
      requests: Object.fromEntries(
        apps.flatMap((app) => {
          const [update] = app.updates;
          if (!requests || update?.phase !== 'watch') return [];
          // A router has the routes of the release that serves, and counts nothing else.
          const routed = specOf(app, app.release)?.routes.flatMap(({ process }) => process ?? []) ?? [];
          return routed.map((process) => [
            `${app.name}/${process}`,
            { since: update.entered, ...noRequests, ...requests },
          ]);
        }),
      ),
      disk: 2 ** 34,
      refused_images: {},
      wiped: Object.fromEntries(apps.filter(({ wipe }) => wipe).map((app) => [app.name, app.revision])),
      sandboxes: {},
      ...more,
    };
  }
}
