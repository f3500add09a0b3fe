// Runs the operations of databases with the included scheduler and simulated hosts. Only the scripts are stand-ins.

import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { RemoteProgram } from '../../../src/agent/exec/program.ts';
import { Deposed, type OperationContext, type OperationKind } from '../../../src/agent/operations/kind.ts';
import { specOf } from '../../../src/apps/model/state.ts';
import type { KeptLog } from '../../../src/apps/storage/model/log-api.ts';
import type { OperationAnswer, OperationName, OperationRequest } from '../../../src/apps/storage/model/operations.ts';
import { volumesView } from '../../../src/apps/storage/model/view.ts';
import { appView } from '../../../src/apps/views/view.ts';
import { parse } from '../../../src/base/schema.ts';
import type { ClusterApi } from '../../../src/client/cluster.ts';
import { exits, PartlyDone } from '../../../src/client/exits.ts';
import type { Change } from '../../../src/features/databases/agent/change.ts';
import type { Verb } from '../../../src/features/databases/scripts.ts';
import { OrderCluster } from '../../apps/data-model/order-cluster.ts';
import { ModelClock } from '../../support/model-clock.ts';
import { processOf, releaseOf } from '../../support/model-cluster.ts';

const update = { watchMs: 0, readyWithinMs: 60_000, drainMs: 0, order: 'stop-first' } as const;

export function withVersion(version: string, web = 'web') {
  const database = { engine: 'postgres', version, password: 'DB_PASSWORD' };
  return releaseOf(web, {
    processes: {
      web: processOf(web, { instances: 1, after: ['db'], update }),
      db: processOf(`pg${version}`, { volumes: [`db-${version}`], database, update }),
    },
  });
}

/** What happens after an effect: `step NAME`, the name of an action, or `exec VERB`. */
export type Faults = readonly (readonly [after: string, fault: 'depose' | 'cancel' | (() => Promise<unknown>)])[];

export class Model extends OrderCluster {
  effects: string[] = [];
  /** The steps whose checkpoint no majority confirms. */
  unstored: readonly string[] = [];
  /** The output or the exit code of a verb. An Error is a lost connection. */
  scripts: Partial<Record<Verb, (container: string) => string | number | Error>> = {};
  /** The past of the log on these hosts. */
  readonly logs = new Map<string, KeptLog>();
  /** The answers to the operations on volumes, other than `snapshot`. */
  keeper: Partial<Record<OperationName, (request: OperationRequest) => OperationAnswer>> = {};
  readonly #clock = new ModelClock(this, (button) => this.round(button));
  #operations = 0;

  static async serving(version: string): Promise<Model> {
    const model = new Model(1);
    await model.round(model.upload(withVersion(version)));
    await model.pass(12);
    return model;
  }

  get view() {
    const details = { certificates: () => [], httpsPort: 443, volumeBytes: () => null, warnings: [] };
    return appView(this.state, this.app!, details);
  }

  /** The images that run, and the volumes that exist. */
  async outcome(): Promise<string> {
    await this.pass(6);
    const images = this.machines.flatMap(({ containers }) => [...containers.values()].map(({ image }) => image));
    return `${images.sort().join(' ')}; ${Object.keys(this.app!.volumes).sort().join(' ')}`;
  }

  change(from: string, to: string, web?: string): Change {
    const { release } = this.upload(withVersion(to, web)) as { release: string };
    const side = (version: string) => ({
      engine: 'postgres',
      version,
      volumes: [`db-${version}`],
      port: 5432,
      readyWithinMs: 60_000,
    });
    return {
      app: 'shop',
      name: 'db',
      serving: this.app!.release!,
      release,
      from: side(from),
      to: side(to),
      earlierMs: 0,
    };
  }

  /** Runs it under one leader after the other. The faults strike in their order, and all must strike. */
  async operate<Input, Checkpoint>(kind: OperationKind<Input, Checkpoint>, given: Input, faults: Faults = []) {
    const [pending, abort, lines, id] = [[...faults], new AbortController(), [] as string[], `${++this.#operations}`];
    const input = parse(kind.input, JSON.parse(JSON.stringify(given))) as Input;
    const startedMs = this.nowMs;
    let saved: Checkpoint | null = null;
    this.effects = [];
    for (;;) {
      let leads = true;
      const led = async <T>(work: () => T | Promise<T>, effect?: string): Promise<T> => {
        if (!leads) throw new Deposed();
        const result = await work();
        if (effect) this.effects.push(effect);
        while (effect && pending[0]?.[0] === effect) {
          const [, fault] = pending.shift()!;
          if (fault === 'depose') leads = false;
          else await (fault === 'cancel' ? abort.abort() : fault());
        }
        if (!leads) throw new Deposed();
        return result;
      };
      const reply = (value: unknown) => ({ status: value === undefined ? 404 : 200, headers: {}, value });
      const cluster: ClusterApi = {
        user: 'anna',
        targets: () => ['h1'],
        clock: {
          nowMs: () => this.nowMs,
          wallMs: () => this.nowMs,
          sleep: (ms) => led(() => this.#clock.sleep(Math.max(ms, 1000))),
        },
        get: (path) => led(() => reply(this.#answer(path.replace(/\?.*/, '')))),
        post: async (path, body) => {
          const operation = path.split('/').at(-1) as OperationName;
          const ofKeeper = this.keeper[operation];
          if (ofKeeper) {
            const answer = await led(() => ofKeeper(body as OperationRequest), operation);
            return { ...reply(answer), ...(answer.error && { status: 409 }) };
          }
          const { button } = body as { button?: { action: string } };
          const snapshot = () => ({ snapshots: [this.home('db-17')!.pool!.take('db-17', 'manual')] });
          return led(
            async () => reply(button ? await this.#clock.press(button) : snapshot()),
            button?.action ?? 'snapshot',
          );
        },
      };
      const context: OperationContext<Checkpoint> = {
        ...{ id, cluster, saved, formerMs: this.nowMs - startedMs, signal: abort.signal, progress() {} },
        step: (name, checkpoint) =>
          led(() => {
            saved = parse(kind.checkpoint, JSON.parse(JSON.stringify(checkpoint))) as Checkpoint;
          }, `step ${name}`).then(() => (this.unstored.includes(name) ? new Promise<void>(() => {}) : undefined)),
        print: (_facts, ...more) => leads && lines.push(...more),
        warn: (line) => leads && lines.push(line),
        exec: ({ container }, argv) => {
          const verb = argv[7]!.replace('do_', '') as Verb;
          return led(() => this.#program(verb, container), `exec ${verb}`);
        },
      };
      const result = await kind.run(context, input).catch((error: Error) => error);
      if (!leads) continue;
      const output = [...lines, ...(typeof result === 'number' ? [] : [result.message])].join('\n');
      if (pending.length > 0) throw new Error(`there was no "${pending[0]![0]}" in ${this.effects}:\n${output}`);
      return {
        code: typeof result === 'number' ? result : result instanceof PartlyDone ? exits.partly : exits.notFine,
        output,
      };
    }
  }

  #runs(container: string): boolean {
    return this.connected.some(({ containers }) => containers.has(container.replace(/^.*\/|\.0$/g, '')));
  }

  #answer(path: string): unknown {
    if (path === '/v1/apps/shop') return this.view;
    if (path === '/v1/apps') return { apps: [this.view] };
    if (path === '/v1/overview') return { nodes: [], problems: [] };
    if (/\/releases\/\d+$/.test(path)) return specOf(this.app!, Number(path.split('/').at(-1)));
    if (path.startsWith('/v1/restart/')) return { container: this.#runs(path) ? { phase: 'running' } : null };
    if (path !== '/v1/volumes') return undefined;
    const lists = this.connected.map(({ name, pool }) => {
      const kept = (each: string) => ({ ...pool!.kept(each), log: this.logs.get(name) });
      const volumes = Object.fromEntries(pool!.names().map((each) => [`shop/${each}`, kept(each)]));
      return [name, { volumes }] as const;
    });
    return volumesView(this.state, new Map(lists) as never, 'shop');
  }

  #program(verb: Verb, container: string): RemoteProgram {
    const usual: Partial<Record<Verb, string | number>> = {
      linkable: 1,
      counts: 'orders\t5\n',
      export: 'rows',
      committing: this.effects.includes('exec commit') ? 'begun' : '',
      stamp: `${this.nowMs / 1000}`,
    };
    const result = this.#runs(container)
      ? (this.scripts[verb]?.(container) ?? usual[verb] ?? '')
      : new Error(`there is no ${container}`);
    const ending = {
      code: typeof result === 'number' ? result : 0,
      errors: `${verb} has failed`,
      hasMoreErrors: false,
    };
    const ended = result instanceof Error ? Promise.reject(result) : Promise.resolve(ending);
    ended.catch(() => {});
    return {
      output: new PassThrough().end(typeof result === 'string' ? result : ''),
      ended,
      feed: async (input) => void (await text(input)),
      close() {},
    };
  }
}
