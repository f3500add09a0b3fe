// Writes through the routers at a steady rate, and notes each answer.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Host } from '../../support/cluster/host.ts';
import type { Write } from './judge.ts';
import { app } from './project.ts';

export interface ClientOptions {
  /** The hosts that the client can reach. */
  readonly reachable: () => readonly Host[];
  /** Hosts behind a partition. Clients on their side write too. */
  readonly isolated: () => readonly Host[];
  readonly onWrite: (write: Omit<Write, 'atMs'>) => void;
}

const domain = `${app}.apps.test`;
const pauseMs = 250;
const timeoutMs = 4_000;

/** Returns the lines of the result. Throws unless the database has confirmed the statement. */
export async function query(host: Host, what: 'create' | 'all' | number): Promise<readonly string[]> {
  const { status, body } = await host.http(`http://${domain}/cgi-bin/sql?${what}`, { timeout: timeoutMs });
  const lines = body.split('\n').filter((line) => line !== '');
  if (status === 200 && lines.pop() === 'done') return lines;
  throw new Error(`${status} ${lines[0]?.slice(0, 120) ?? ''}`);
}

/** Returns a function that stops it and waits for the last answers. */
export function startClient({ reachable, isolated, onWrite }: ClientOptions): () => Promise<void> {
  const pending = new Set<Promise<unknown>>();
  let isStopped = false;
  let lastId = 0;

  async function write(host: Host, id: number): Promise<void> {
    const failure = await query(host, id).then(
      () => null,
      (error: Error) => `${host.name}: ${error.message}`,
    );
    onWrite({ id, failure });
  }

  /** A failure is expected here, but an acknowledgement is as binding as any other. */
  async function writeInside(host: Host, id: number): Promise<void> {
    const url = `http://${host.ip}/cgi-bin/sql?${id}`;
    const words = ['timeout', `${timeoutMs / 1000}`, 'busybox', 'wget', '-qO-', '--header', `Host: ${domain}`, url];
    const { code, stdout } = await host.exec(words);
    if (code === 0 && stdout.endsWith('done')) onWrite({ id, failure: null });
  }

  function track(request: Promise<void>): void {
    pending.add(request);
    void request.finally(() => pending.delete(request));
  }

  const loop = (async () => {
    for (let turn = 0; !isStopped; turn++, await sleep(pauseMs)) {
      const hosts = reachable();
      const host = hosts[turn % hosts.length];
      if (host !== undefined) track(write(host, ++lastId));
      if (turn % 4 === 0) for (const each of isolated()) track(writeInside(each, ++lastId));
    }
  })();
  return async () => {
    isStopped = true;
    await loop;
    await Promise.all(pending);
  };
}
