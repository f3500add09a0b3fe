// Servers that no program can reach, and the stop of their app. The scheduler ends both if nobody renews them.

import { once } from 'node:events';
import type { OperationContext } from '../../../agent/operations/kind.ts';
import { ActionRefused, appView, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { renewMs, untilRunning } from '../../../apps/deployment/cluster/runs.ts';
import { spreadAction } from '../../../apps/deployment/cluster/spread-action.ts';
import { remaining } from '../../../apps/model/progress.ts';
import { clockOf } from '../../../client/clock.ts';
import { poll } from '../../../client/poll.ts';
import type { Engine } from '../engine.ts';
import { engineNamed } from '../engines.ts';
import { scriptExits } from '../scripts.ts';
import type { Change, Side } from './change.ts';
import { ask, type Server, ToolFailure } from './server.ts';

interface Owner extends Pick<Change, 'app' | 'name'>, Pick<OperationContext, 'id' | 'cluster' | 'signal' | 'exec'> {
  readonly host: string;
  readonly from: Pick<Side, 'volumes'>;
  readonly to: Pick<Side, 'volumes'>;
}

/** The scheduler waits a minute longer than a program may take to stop. */
const stopMs = 300_000;
/** A renewal also finds the loss of the servers' host, and the app stays stopped until then. */
const watchMs = 3_000;
const storeMs = 60_000;
const cleanupMs = 10_000;

export class Isolation {
  /** That of the stop. An attempt stops the app only once, so the switch can tell that the app has not run since. */
  readonly token: string;
  readonly #owner: Owner;
  readonly #abort = new AbortController();
  readonly #containers = new Set<string>();
  /** The numbers of releases by their ids. Each start with an id would add another release to the list of the app. */
  readonly #numbers = new Map<string | number, number | undefined>();
  #started = 0;
  #isStopped = false;
  #stopRevision = 0;

  constructor(owner: Owner, attempt: number) {
    this.#owner = owner;
    this.token = `${owner.id}-${attempt}`;
  }

  /** The operation is cancelled, or a lease has ended. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  /** Renews the leases while the work runs. */
  async during(work: (isolation: Isolation) => Promise<void>): Promise<void> {
    const { signal } = this.#owner;
    const interrupt = (): void => this.#abort.abort(new Error('interrupted'));
    const renewal = setInterval(() => this.#renew(), watchMs);
    signal.addEventListener('abort', interrupt);
    if (signal.aborted) interrupt();
    try {
      await work(this);
    } catch (error) {
      // A start of the app ends the servers, and their tools notice that before the next renewal.
      const { cluster, app } = this.#owner;
      const view = this.#isStopped && !this.signal.aborted ? await appView(cluster, app).catch(() => null) : null;
      const isStarted = view !== null && view.revision >= this.#stopRevision && !view.stopped;
      throw isStarted ? new Error(`somebody has started ${app} in the meantime, or its stop has expired`) : error;
    } finally {
      clearInterval(renewal);
      signal.removeEventListener('abort', interrupt);
    }
  }

  /** A full disk holds up a checkpoint without a limit, and must not keep the app stopped. */
  async untilStored(store: () => Promise<unknown>): Promise<void> {
    this.signal.throwIfAborted();
    const reason = 'the hosts cannot store the state of the operation. See:  stellwerk hosts disk';
    const timer = setTimeout(() => this.#abort.abort(new Error(reason)), storeMs);
    await Promise.race([once(this.signal, 'abort'), store()]).finally(() => clearTimeout(timer));
    this.signal.throwIfAborted();
  }

  async #renew(): Promise<void> {
    const { cluster, app } = this.#owner;
    const actions = [
      ...[...this.#containers].map((container) => ({ action: 'keep-run', container }) as const),
      ...(this.#isStopped ? [{ action: 'keep-stopped', token: this.token } as const] : []),
    ];
    const causes = {
      'keep-run': `Its log may have the reason:  stellwerk logs ${app}/run`,
      'keep-stopped': 'Somebody has ended the stop, or it was not renewed for two minutes.',
    };
    const lapsed = (action: (typeof actions)[number], error: Error): void => {
      const isNeeded = !('container' in action) || this.#containers.has(action.container);
      if (isNeeded && error instanceof ActionRefused && !error.isPassing)
        this.#abort.abort(new Error(`${error.message}\n${causes[action.action]}`));
    };
    await Promise.all(
      actions.map((action) => sendAction(cluster, app, action, renewMs).catch((error) => lapsed(action, error))),
    );
  }

  /** `wanted` is the id or the number of a release. With `idle`, the container does not start the server. */
  async startContainer(wanted: string | number, idle = false): Promise<string> {
    const [{ cluster, app, name, host }, { signal }] = [this.#owner, this];
    signal.throwIfAborted();
    const token = `${this.token}-${this.#started++}`;
    const release = this.#numbers.get(wanted) ?? wanted;
    const action = { action: 'run-isolated', release, process: name, host, token, ...(idle && { idle }) } as const;
    const { container = '', revision, release: number } = await sendAction(cluster, app, action, stopMs);
    this.#numbers.set(wanted, number);
    this.#containers.add(container);
    await untilRunning(cluster, app, { container, host, revision }, () => signal.aborted);
    return container;
  }

  /** Returns when the server takes connections. */
  async startServer({ engine, port, readyWithinMs }: Side, release: string | number): Promise<Server> {
    const [{ cluster, host, exec }, { signal }] = [this.#owner, this];
    const container = await this.startContainer(release);
    const server: Server = { exec, container, host, engine: engineNamed(engine) as Engine, port, signal };
    const look = (): Promise<Error | string> => ask(server, 'ready').catch((error: Error) => error);
    // The clients have no exit code for a refused login.
    const isStarting = (result: unknown): boolean =>
      result instanceof ToolFailure &&
      result.code !== scriptExits.unable &&
      !/Access denied|authentication failed/.test(result.message);
    const result = await poll(clockOf(cluster), readyWithinMs, look, (each) => !isStarting(each));
    signal.throwIfAborted();
    if (typeof result === 'string') return server;
    throw new Error(`the server has not started: ${result.message}\nSee:  stellwerk logs ${this.#owner.app}/run`);
  }

  /** The next container with its volume waits for its end. */
  async endContainer(container: string): Promise<void> {
    this.#containers.delete(container);
    await sendAction(this.#owner.cluster, this.#owner.app, { action: 'end-run', container }, stopMs);
  }

  /** Returns when no program of the app runs, other than these servers. */
  async stopApp(reason: string): Promise<void> {
    const { cluster, app } = this.#owner;
    this.signal.throwIfAborted();
    const { answer } = await spreadAction(cluster, app, { action: 'stop', token: this.token, reason });
    this.#isStopped = true;
    this.#stopRevision = answer.revision;
    const look = async (): Promise<readonly string[]> => {
      const view = await appView(cluster, app);
      this.signal.throwIfAborted();
      if (view === null || view.revision < answer.revision) return [app];
      if (!view.stopped) throw new Error(`somebody has started ${app} in the meantime`);
      return remaining(view).flatMap(({ name, host, container }) =>
        this.#containers.has(container) ? [] : `${name} on ${host}`,
      );
    };
    const left = await poll(clockOf(cluster), stopMs, look, (all) => all.length === 0);
    if (left.length > 0) throw new Error(`${left.join(', ')} has not stopped`);
  }

  /** Continues the stop of a former leader. */
  takeOverStop(): Promise<void> {
    this.#isStopped = true;
    return this.#renew();
  }

  /** Without `isOwnOnly`, it also ends those in the schedule, which a former leader may have started. */
  async endServers(isOwnOnly = false): Promise<void> {
    const { cluster, app, from, to } = this.#owner;
    const own = [...from.volumes, ...to.volumes];
    const runs = isOwnOnly ? [] : ((await appView(cluster, app))?.runs ?? []);
    const found = runs.filter(
      ({ by, attached, name, volumes = [] }) =>
        !by && !attached && name.startsWith('run.') && volumes.some((each) => own.includes(each)),
    );
    const containers = new Set([...this.#containers, ...found.map(({ container }) => container)]);
    this.#containers.clear();
    await Promise.allSettled(
      [...containers].map((container) => sendAction(cluster, app, { action: 'end-run', container }, cleanupMs)),
    );
  }

  /** Ends the servers, and the stop unless somebody has taken it over. Returns the revision. */
  async end(isOwnOnly = false): Promise<number> {
    await this.endServers(isOwnOnly);
    return (await sendAction(this.#owner.cluster, this.#owner.app, { action: 'start', token: this.token })).revision;
  }
}
