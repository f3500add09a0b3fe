// Clients of the ledger's database. Each is a psql in the app's container on one host, so it uses the app's name and door.
import type { ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import type { AppHost } from '../support/cluster/app-host.ts';
import { signalUnlessEnded } from '../support/cluster/machine.ts';
import { childrenOf, readProc } from '../support/proc.ts';

/** `pool` keeps its connection, and has no timeouts. `fresh` connects for each statement, and gives up after a time. */
export const clientKinds = ['pool', 'fresh'] as const;
export type ClientKind = (typeof clientKinds)[number];

const pausesMs = { pool: 100, fresh: 400, failed: 400 } as const;
const freshLimitMs = 2_000;
const endOfAnswer = 'answered';

export interface Answered {
  readonly sentMs: number;
  readonly atMs: number;
  readonly text: string;
}

/** Repeats a statement until it is stopped. Its answers are kept in this process, so they outlast its host. */
export class Client {
  readonly host: AppHost;
  readonly kind: ClientKind;
  readonly answers: Answered[] = [];
  lastError = '';
  #psql: { readonly child: ChildProcess; readonly lines: AsyncIterator<string> } | null = null;
  #isStopped = false;
  readonly #running: Promise<void>;

  constructor(host: AppHost, kind: ClientKind, statement: () => string, onAnswer?: (answer: Answered) => void) {
    this.host = host;
    this.kind = kind;
    this.#running = this.#repeat(statement, onAnswer);
  }

  /** The first answer to a statement that was sent after this time. */
  answerAfter(ms: number): Answered | undefined {
    return this.answers.find(({ sentMs }) => sentMs > ms);
  }

  /** The longest time without an answer that ends after `fromMs`. */
  longestPauseMs(fromMs: number): number {
    const pauses = this.answers.map(({ atMs }, index, all) =>
      atMs > fromMs ? atMs - (all[index - 1]?.atMs ?? atMs) : 0,
    );
    return pauses.reduce((a, b) => Math.max(a, b), 0);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.#end();
    return this.#running;
  }

  async #repeat(statement: () => string, onAnswer?: (answer: Answered) => void): Promise<void> {
    while (!this.#isStopped) {
      try {
        const answer = await this.#ask(statement());
        this.answers.push(answer);
        onAnswer?.(answer);
        await sleep(pausesMs[this.kind]);
      } catch (error) {
        this.lastError = (error as Error).message;
        this.#end();
        await sleep(pausesMs.failed);
      }
    }
  }

  async #ask(sql: string): Promise<Answered> {
    // `\connect` costs less than a new process.
    const reconnect = this.kind === 'fresh' && this.#psql !== null ? '\\connect\n' : '';
    this.#psql ??= await this.#start();
    const [{ child, lines }, sentMs, said] = [this.#psql, Date.now(), [] as string[]];
    child.stdin?.write(`${reconnect}${sql};\n\\echo ${endOfAnswer}\n`);
    const timer = this.kind === 'fresh' ? setTimeout(() => this.#end(), freshLimitMs) : undefined;
    let line = await lines.next();
    for (; !line.done && line.value !== endOfAnswer; line = await lines.next()) said.push(line.value);
    clearTimeout(timer);
    const text = said.join('\n');
    // A commit whose wait was cancelled returns with a warning.
    if (line.done || text.includes('WARNING')) throw new Error(text || 'no answer');
    return { sentMs, atMs: Date.now(), text };
  }

  async #start() {
    const { host } = this;
    const { containers } = await host.tree.status();
    const pid = containers.find(({ name, phase }) => phase === 'running' && /\bweb\b/.test(name))?.pid;
    if (typeof pid !== 'number')
      throw new Error(`the app has no instance among: ${containers.map(({ name }) => name)}`);
    const environ = readProc(`${host.machine.outerPid(pid)}/environ`).split('\0');
    const url = environ.find((entry) => entry.startsWith('DATABASE_URL='));
    if (url === undefined || this.#isStopped) throw new Error('the instance has no DATABASE_URL');
    const enter = ['nsenter', `--target=${pid}`, '--mount', '--net', '--pid', '--root', '--wd', '/bin/env', url];
    const script = 'exec /usr/local/bin/psql -XAtq -v ON_ERROR_STOP=1 "$DATABASE_URL" 2>&1';
    const child = host.machine.spawn([...enter, '/bin/sh', '-c', script], {
      env: { PATH: process.env.PATH },
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    // psql exits at each error.
    child.stdin?.on('error', () => {});
    return { child, lines: createInterface({ input: child.stdout! })[Symbol.asyncIterator]() };
  }

  /** psql is the child of two nsenter(1), which end with it. If it has not started yet, it finds its input closed. */
  #end(): void {
    const child = this.#psql?.child;
    this.#psql = null;
    child?.stdin?.destroy();
    if (child?.exitCode !== null || child.signalCode !== null) return;
    for (const pid of childrenOf(child.pid).flatMap((each) => childrenOf(each))) signalUnlessEnded(pid, 'SIGKILL');
  }
}
