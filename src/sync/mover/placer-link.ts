import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { packageRoot } from '../../native/load.ts';
import { type Caller, Channel } from '../channel.ts';
import { placerMessages } from '../messages.ts';
import { type MoverSettings, maxLocalBytes, type PlacerProtocol } from '../protocols.ts';

/** The placer ends with its connection, so it costs nothing while nothing changes. */
const idleMs = 10_000;

/** Connects to the placer, or starts it, whenever it is needed. */
export class PlacerLink implements Caller<PlacerProtocol> {
  grants: readonly unknown[] = [];
  readonly #settings: MoverSettings;
  #channel: Channel<PlacerProtocol> | null = null;
  #child: ChildProcess | null = null;
  #isStopped = false;

  constructor(settings: MoverSettings) {
    this.#settings = settings;
  }

  async call<M extends keyof PlacerProtocol>(method: M, request: PlacerProtocol[M][0]): Promise<PlacerProtocol[M][1]> {
    if (this.#isStopped) throw new Error('the agent is stopping');
    if (this.#channel?.isOpen !== true) {
      const { placerSocket } = this.#settings;
      this.#channel = new Channel(
        placerSocket === null ? this.#start() : connect(placerSocket),
        {},
        { messages: placerMessages, maxBytes: maxLocalBytes, idleMs },
      );
      // A new placer knows no image before its first survey. If this fails, the request below fails too.
      if (method !== 'survey')
        this.#channel.call('survey', { tickets: [], grants: this.grants, isQuick: true }).catch(() => {});
    }
    return this.#channel.call(method, request);
  }

  #start(): Duplex {
    const { syncDir, lithosMaster, clusterName } = this.#settings;
    // The former placer may still be deleting old trees. The new one continues that.
    this.#child?.kill('SIGKILL');
    const options = ['--sync-dir', syncDir, '--lithos-master', lithosMaster, '--cluster-name', clusterName];
    const child = spawn(
      process.execPath,
      ['--max-semi-space-size=1', join(packageRoot(), 'bin', 'stellwerk.js'), 'sync', 'place', ...options],
      {
        stdio: ['ignore', 'ignore', 'inherit', 'pipe'],
        env: { PATH: process.env.PATH },
      },
    );
    this.#child = child.on('error', (error) => this.#channel?.close(error));
    return child.stdio[3] as Duplex;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#channel?.close();
    if (this.#child?.kill('SIGKILL')) await once(this.#child, 'exit');
  }
}
