// A host for apps that starts what the schedule says, and measures its load with the meter of a real agent.
import { isObject, type JsonObject } from '../../base/json.ts';
import { rolesOfNode } from '../../verwalter/render/variables.ts';
import type { VirtualNode } from '../../verwalter/simulate/cluster.ts';
import { LoadMeter } from '../host/load/meter.ts';
import type { HostFacts } from '../model/host-facts.ts';
import { appsStateOf } from '../model/state.ts';
import type { PlanApp } from './plan.ts';

/** Longer than the meter looks back for one sample. */
const keptSeconds = 10;

export class VirtualHost {
  readonly node: VirtualNode;
  /** Numbers of containers. */
  started = 0;
  stopped = 0;
  readonly #settings: PlanApp;
  readonly #app: string;
  #meter = new LoadMeter();
  #schedule: JsonObject | null = null;
  #serial = 0;
  /** When each container is ready, by the name of its instance. */
  #containers: ReadonlyMap<string, number> = new Map();
  /** The counts of its router, by the second and the process. */
  readonly #requests = new Map<number, ReadonlyMap<string, number>>();

  constructor(node: VirtualNode, app: string, settings: PlanApp) {
    this.node = node;
    this.#app = app;
    this.#settings = settings;
  }

  apply(schedule: JsonObject, nowMs: number, startUpMs: number): void {
    if (schedule === this.#schedule) return;
    const state = appsStateOf(schedule);
    const processes = rolesOfNode(schedule, this.node.hostname).get(this.#app)?.processes;
    const names = Object.keys(isObject(processes) ? processes : {});
    const kept = names.filter((name) => this.#containers.has(name)).length;
    this.started += names.length - kept;
    this.stopped += this.#containers.size - kept;
    this.#containers = new Map(names.map((name) => [name, this.#containers.get(name) ?? nowMs + startUpMs]));
    [this.#schedule, this.#serial] = [schedule, state?.serial ?? 0];
    this.#meter.follow(state);
  }

  switchOff(): void {
    [this.#schedule, this.#containers, this.#meter] = [null, new Map(), new LoadMeter()];
  }

  /** Null: it does not run here. */
  isReady(instance: string, nowMs: number): boolean | null {
    const readyMs = this.#containers.get(instance);
    return readyMs === undefined ? null : readyMs <= nowMs;
  }

  /** `counts` are by process. */
  serve(secondMs: number, counts: ReadonlyMap<string, number>): void {
    this.#requests.set(secondMs, counts);
    this.#requests.delete(secondMs - keptSeconds * 1000);
  }

  scan(nowMs: number): void {
    const requests = (_app: string, process: string, fromMs: number, toMs: number): number =>
      [...this.#requests].reduce(
        (sum, [at, counts]) => sum + (at >= fromMs && at < toMs ? (counts.get(process) ?? 0) : 0),
        0,
      );
    this.#meter.sample({ locals: [], requests, cpuMicros: () => undefined, scraped: [] }, nowMs);
  }

  facts(nowMs: number): HostFacts {
    const { id, hostname } = this.node;
    const serial = this.#serial;
    const instances = [...this.#containers].map(([name, readyMs]) => [
      `${this.#app}/${name}`,
      readyMs <= nowMs ? { ready: true, port: 8080 } : {},
    ]);
    return {
      id,
      cpu: this.#settings.cores,
      memory: Math.round(this.#settings.gibibytes * 2 ** 30),
      labels: {},
      own_scheduler: false,
      apps: {
        address: hostname,
        router: 80,
        architecture: 'amd64',
        sightings: {},
        problem: undefined,
        applied: { doors: serial, roles: serial, routes: serial },
        instances: Object.fromEntries(instances),
        volumes: {},
        requests: {},
        load: this.#meter.facts(),
        disk: undefined,
        refused_images: {},
        wiped: {},
        sandboxes: {},
      },
    };
  }
}
