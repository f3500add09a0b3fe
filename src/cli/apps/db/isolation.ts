// Servers that no program can reach, and the stop of their app. The scheduler ends both if this command does not renew them.

import { randomBytes } from 'node:crypto';
import { type Database, portOf } from '../../../apps/databases/of-release.ts';
import { ActionRefused, appView, sendAction } from '../../../apps/deployment/cluster/requests.ts';
import { spreadAction } from '../../../apps/deployment/cluster/spread-action.ts';
import { remaining } from '../../../apps/model/progress.ts';
import { clockOf } from '../../../client/clock.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { poll } from '../../../client/poll.ts';
import { renewMs, untilRunning } from '../programs.ts';
import { ask, type Server, ToolFailure } from './server.ts';

/** The scheduler waits a minute longer than a program may take to stop. */
const stopMs = 300_000;
const cleanupMs = 10_000;

export class Isolation {
  /** That of the stop. */
  readonly token = randomBytes(8).toString('hex');
  readonly #cluster: Cluster;
  readonly #app: string;
  readonly #abort = new AbortController();
  readonly #containers = new Set<string>();
  readonly #renewal = setInterval(() => this.#renew(), renewMs);
  readonly #interrupt = (signal: NodeJS.Signals): void => {
    if (this.signal.aborted) {
      this.close();
      process.kill(process.pid, signal);
    }
    this.#abort.abort(new Error('interrupted'));
  };
  #isStopped = false;

  /** Until `close`, the first SIGINT or SIGTERM makes the work throw, so that the caller can clean up. */
  constructor(cluster: Cluster, app: string) {
    [this.#cluster, this.#app] = [cluster, app];
    process.on('SIGINT', this.#interrupt).on('SIGTERM', this.#interrupt);
  }

  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  #renew(): void {
    const actions = [
      ...[...this.#containers].map((container) => ({ action: 'keep-run', container }) as const),
      ...(this.#isStopped ? [{ action: 'keep-stopped', token: this.token } as const] : []),
    ];
    for (const action of actions)
      sendAction(this.#cluster, this.#app, action, renewMs).catch((error: Error) => {
        const why =
          'somebody has ended its stop or its servers, or the cluster has not heard from this command for two minutes';
        if (error instanceof ActionRefused) this.#abort.abort(new Error(`${why}: ${error.message}`));
      });
  }

  /** Returns when the server takes connections. `release` is an id or a number. */
  async startServer(database: Database, release: string | number, host: string): Promise<Server> {
    const [cluster, app, { signal }] = [this.#cluster, this.#app, this];
    signal.throwIfAborted();
    const action = {
      action: 'run-isolated',
      release,
      process: database.name,
      host,
      token: randomBytes(8).toString('hex'),
    } as const;
    const { container = '', revision } = await sendAction(cluster, app, action, stopMs);
    this.#containers.add(container);
    await untilRunning(cluster, app, { container, host, revision }, () => signal.aborted);
    const server: Server = { cluster, container, host, engine: database.engine, port: portOf(database), signal };
    const look = (): Promise<Error | string> => ask(server, 'ready').catch((error: Error) => error);
    const isStarting = (result: unknown): boolean =>
      result instanceof ToolFailure &&
      !/Access denied|authentication failed|needs a password|has no program/.test(result.message);
    const result = await poll(
      clockOf(cluster),
      database.process.update.readyWithinMs,
      look,
      (each) => !isStarting(each),
    );
    signal.throwIfAborted();
    if (typeof result === 'string') return server;
    throw new Error(`the server has not started: ${result.message}\nSee:  stellwerk logs ${app}/run`);
  }

  /** Returns when no program of the app runs, other than these servers. */
  async stopApp(reason: string): Promise<void> {
    const [cluster, app] = [this.#cluster, this.#app];
    this.signal.throwIfAborted();
    this.#isStopped = true;
    const { answer } = await spreadAction(cluster, app, { action: 'stop', token: this.token, reason });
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

  async endServers(): Promise<void> {
    const containers = [...this.#containers];
    this.#containers.clear();
    const end = (container: string) =>
      sendAction(this.#cluster, this.#app, { action: 'end-run', container }, cleanupMs);
    await Promise.allSettled(containers.map(end));
  }

  /** Ends the stop, unless a switch has ended it. Returns the revision, or null if the app was never stopped. */
  async startApp(): Promise<number | null> {
    if (!this.#isStopped) return null;
    this.#isStopped = false;
    return (await sendAction(this.#cluster, this.#app, { action: 'start', token: this.token })).revision;
  }

  close(): void {
    clearInterval(this.#renewal);
    process.off('SIGINT', this.#interrupt).off('SIGTERM', this.#interrupt);
  }
}
