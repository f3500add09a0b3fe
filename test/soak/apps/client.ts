// Sends requests to all apps through all routers at a steady rate, and notes each answer.

import { setTimeout as sleep } from 'node:timers/promises';
import { ask } from '../../support/cluster/request.ts';
import {
  type App,
  databaseApps,
  pairedApp,
  type Request,
  sleepingApp,
  streamingApp,
  type WrittenApp,
} from './history.ts';
import { domain, type SoakHost } from './host.ts';
import type { Operator } from './operator.ts';

const pauseMs = 500;
/** The sleeping app gets requests at every such turn, so that it falls asleep between them. */
const wakingTurns = 30;
const timeoutMs = 5_000;

/** The visitors of the paired app use the floating address. */
export const floating = { label: 'the floating address', ip: '10.78.0.80' };

export function domainOf(app: App | WrittenApp): string {
  return app === pairedApp ? 'shop.example.com' : `${app.replace('_', '--')}.${domain}`;
}

/** Returns the lines of the result. Throws unless the app has confirmed the statement. */
export async function query(
  router: Pick<SoakHost, 'ip'>,
  app: App | WrittenApp,
  what: 'create' | 'all' | number | '',
  patience = 1,
): Promise<readonly string[]> {
  const timeout = timeoutMs * patience * (app === sleepingApp ? 2 : 1);
  const { status, body } = await ask(router.ip, `http://${domainOf(app)}/cgi-bin/sql?${what}`, { timeout });
  const lines = body.split('\n').filter((line) => line !== '');
  if (status === 200 && lines.pop() === 'done') return lines;
  throw new Error(`${status} ${(/<title>(.*?)</.exec(body)?.[1] ?? lines[0] ?? '').slice(0, 120)}`);
}

export async function askReadiness({ ip }: Pick<SoakHost, 'ip'>, timeout = timeoutMs): Promise<void> {
  const { status } = await ask(ip, `http://${domain}/.well-known/stellwerk/ready`, { timeout });
  if (status !== 200) throw new Error(`${status}`);
}

/** Returns a function that stops it and waits for the last answers. */
export function startClient(operator: Operator): () => Promise<void> {
  const pending = new Set<Promise<unknown>>();
  let isStopped = false;
  let lastId = Math.max(0, ...operator.history.requests.map(({ id }) => id ?? 0));

  /** Null from `send`: the result says nothing. Without a host, the request goes to the floating address. */
  function track(app: Request['app'], host: SoakHost | null, id: number | null, send: () => Promise<unknown>): void {
    const [sentAtMs, machine] = [operator.nowMs(), host?.machine];
    const note = (failure: string | null): void => {
      const request = { app, router: (host ?? floating).label, id, sentAtMs, atMs: operator.nowMs(), failure };
      operator.history.requests.push(request);
      if (failure !== null || id !== null) operator.note(request);
    };
    const answered = send().then(
      (result) => result === null || note(null),
      (error: Error) =>
        (host === null || (host.machine === machine && operator.isReachable(host))) && note(error.message),
    );
    pending.add(answered);
    void answered.finally(() => pending.delete(answered));
  }

  /** A client behind a pulled cable. A failure is expected here, but an acknowledgement is as binding as any other. */
  async function writeInside(host: SoakHost, app: App, id: number): Promise<true | null> {
    const script = `curl -sf -m ${timeoutMs / 1000} -H 'Host: ${domainOf(app)}' 'http://${host.ip}/cgi-bin/sql?${id}'`;
    const { code, output } = await host.run(script);
    return code === 0 && output.endsWith('done') ? true : null;
  }

  function send(app: App, host: SoakHost, id: number | null): void {
    track(app, host, id, () => query(host, app, id ?? '', operator.patience));
  }

  const loop = (async () => {
    for (let turn = 0; !isStopped; turn++, await sleep(pauseMs)) {
      const routers = operator.hosts.filter((host) => operator.isReachable(host));
      if (turn % wakingTurns === 0) for (const host of routers) send(sleepingApp, host, null);
      if (operator.remote !== null && turn % operator.hosts.length === 0) {
        const id = ++lastId;
        track(pairedApp, null, id, () => query(floating, pairedApp, id, operator.patience));
      }
      const host = operator.hosts[turn % operator.hosts.length];
      if (host === undefined || host.machine === null) continue;
      for (const app of databaseApps) {
        const id = ++lastId;
        if (routers.includes(host)) send(app, host, id);
        else track(app, host, id, () => writeInside(host, app, id));
      }
      if (!routers.includes(host)) continue;
      send(streamingApp, host, null);
      track('ready', host, null, () => askReadiness(host));
    }
  })();
  return async () => {
    isStopped = true;
    await loop;
    await Promise.all(pending);
  };
}
