import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freePort } from '../support/free-port.ts';
import { networkFor } from '../support/timing.ts';
import { until } from '../support/until.ts';
import { token } from './agents.ts';

export const program = join(import.meta.dirname, '..', '..', 'bin', 'stellwerk.js');

export interface Scheduler {
  readonly origin: string;
  readonly hostname: string;
  readonly id: string;
  /** Contains config, log, storage and other files of a test. */
  readonly folder: string;
  get(path: string): Promise<unknown>;
  /** Replaces a file below its folder by renaming a new one, like an editor. */
  write(path: string, text: string): void;
}

export interface Schedulers {
  readonly all: readonly Scheduler[];
  stop(): Promise<void>;
}

/** Real agents that schedule and render, on 127.0.0.1, 127.0.0.2 …. `files`: by path below the agent's folder. */
export async function startSchedulers(
  hostnames: readonly string[],
  files: (folder: string) => Readonly<Record<string, string>>,
): Promise<Schedulers> {
  const root = mkdtempSync(join(tmpdir(), 'verwalter-pages-'));
  const children: ChildProcess[] = [];
  const port = await freePort();
  writeFileSync(join(root, 'token'), `${token}\n`);
  const stop = async (): Promise<void> => {
    await Promise.all(children.map(ended));
    rmSync(root, { recursive: true, force: true });
  };
  try {
    const all = hostnames.map((hostname, index): Scheduler => {
      const folder = join(root, hostname);
      const host = `127.0.0.${index + 1}`;
      const origin = `http://${host}:${port}`;
      const write = (path: string, text: string): void => {
        const file = join(folder, path);
        mkdirSync(dirname(file), { recursive: true });
        writeFileSync(file, text);
      };
      for (const [path, text] of Object.entries(files(folder))) write(path, text);
      const id = String(index + 1).padStart(32, '0');
      children.push(
        spawn(
          process.execPath,
          [
            ...[program, 'agent', '--interval', '500', '--log-level', 'error', '--cluster-name', 'logs'],
            ...['--host', host, '--port', String(port), '--join', `127.0.0.1:${port}`],
            ...['--hostname', hostname, '--machine-id', id, '--token-file', join(root, 'token')],
            ...['--config-dir', join(folder, 'config'), '--carbon-dir', join(folder, 'carbon')],
            ...['--storage-dir', join(folder, 'storage'), '--log-dir', join(folder, 'log')],
            ...['--lithos-master', join(folder, 'master.yaml'), '--network', networkFor(hostnames.length)],
          ],
          { stdio: ['ignore', 'ignore', 'inherit'] },
        ),
      );
      const get = async (path: string): Promise<unknown> => (await fetch(origin + path)).json();
      return { origin, hostname, id, folder, get, write };
    });
    for (const { hostname, get } of all) {
      await until(
        async () => {
          const status = (await get('/v1/status').catch(() => null)) as { rendered_id?: unknown } | null;
          return typeof status?.rendered_id === 'string';
        },
        { what: `${hostname} has rendered a schedule` },
      );
    }
    return { all, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function ended(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, 'exit');
  child.kill('SIGKILL');
  await exit;
}
