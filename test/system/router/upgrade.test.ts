import { once } from 'node:events';
import { chmodSync, copyFileSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, createServer, get, type IncomingMessage, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import type { Site } from '../../../src/apps/model/sites.ts';
import { replacedFilesOf } from '../../../src/apps/router/masters.ts';
import { freePorts } from '../../support/free-port.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { until } from '../../support/until.ts';
import { agentAt } from './agents.ts';
import { addresses, type RouterHost, routerHost, routerObstacle } from './router-host.ts';

const [door = 0] = await freePorts(1);
const web = { app: 'shop', process: 'web', door, limits: { bodyBytes: 1000, timeMs: 120_000 } };
const site: Site = { tls: 'off', locations: { '/': web } };
const folder = mkdtempSync(join(tmpdir(), 'nginx-'));
const program = join(folder, 'nginx');
const agent = agentAt(1, [], () => false);
const server = createServer(async (request, response) => {
  if (request.url !== '/download') response.end(`${request.url} ${await textOf(request)}`);
  else download = response.setHeader('x-accel-buffering', 'no').on('error', () => {});
  if (download === response) response.write('first ');
});
let download: ServerResponse;
let host: RouterHost;

/** As dpkg does it. */
function install(script?: string): void {
  if (script === undefined) copyFileSync('/usr/sbin/nginx', `${program}.new`);
  else writeFileSync(`${program}.new`, `#!/bin/sh\n${script}\n`);
  chmodSync(`${program}.new`, 0o755);
  renameSync(`${program}.new`, program);
}

async function containers() {
  return (await host.tree.status()).containers;
}

/** Clients that repeat no request. The function ends them and returns what has gone wrong. */
function startLoad(): () => Promise<readonly string[]> {
  const failures: string[] = [];
  let isRunning = true;
  const clients = ['/', '/a/b.c?d=%2F&e', '/caf%C3%A9%20x/', '/a%2Fb//c'].map(async (path, index) => {
    const agent = new Agent({ keepAlive: index < 3 });
    while (isRunning) {
      const asked = host.ask(`http://shop.test${path}`, { agent, ...(index === 1 && { method: 'PUT', body: 'x' }) });
      const text = await asked.then(({ text }) => text, String);
      if (text !== `${path} ${index === 1 ? 'x' : ''}`) failures.push(`${path}: ${text}`);
    }
    agent.destroy();
  });
  return async () => {
    isRunning = false;
    await Promise.all(clients);
    return failures;
  };
}

const isSkipped = skipped(routerObstacle === null, 'upgrades of nginx', routerObstacle ?? '');
describe.skipIf(isSkipped)('after an upgrade of nginx, the router', () => {
  beforeAll(async () => {
    chmodSync(folder, 0o755);
    install();
    new WebSocketServer({ server }).on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
    server.listen(door, addresses.first);
    host = await routerHost({ ...agent, reloadPauseMs: 0 }, program);
    await host.serve({ sites: { 'shop.test': site } });
  });
  afterAll(async () => {
    await host.stop();
    agent.records.stop();
    server.close();
    rmSync(folder, { recursive: true });
  });

  const step = story();

  step('keeps the old program and reports a new one that does not start', async () => {
    const [before] = await containers();
    install('[ "$1" = -e ] || exec /usr/sbin/nginx "$@"; echo "no start" >&2; exit 1');
    await until(() => host.router.problems().length > 0, host.output);
    expect(host.router.problems()).toEqual([expect.stringContaining('the new one does not work: no start')]);
    await host.serve({ sites: { 'shop.test': site, 'later.test': site } });
    expect(await containers()).toMatchObject([{ name: before?.name, pid: before?.pid }]);
  });

  step('changes to the new program without a failed request, and lets long connections end', async () => {
    const where = { host: '127.0.0.1', port: host.http, headers: { host: 'shop.test' } };
    const socket = new WebSocket(`ws://127.0.0.1:${host.http}/`, { headers: where.headers });
    await once(socket, 'open');
    const [begun] = (await once(get({ ...where, path: '/download', agent: false }), 'response')) as [IncomingMessage];
    const [old] = await containers();
    const titlesOfOld = (): string[] =>
      (readFileSync(`/proc/${old?.pid}/task/${old?.pid}/children`, 'utf8').match(/\d+/g) ?? []).map((pid) =>
        readFileSync(`/proc/${pid}/cmdline`, 'utf8'),
      );
    install();
    await until(async () => (await containers()).length === 2, host.output);
    const endLoad = startLoad();
    await until(() => titlesOfOld().every((title) => title.includes('shutting down')), { retryErrors: true });
    await until(
      async () =>
        (await host.ask('http://shop.test/', { headers: { connection: 'keep-alive' } })).headers.connection ===
        'keep-alive',
    );
    expect(await endLoad()).toEqual([]);
    expect(host.router.problems()).toEqual([]);

    await host.serve({ sites: { 'shop.test': site, 'last.test': site } });
    socket.send('still there');
    expect(String((await once(socket, 'message'))[0])).toBe('still there');
    socket.close();
    download.end('last');
    expect(await textOf(begun)).toBe('first last');
    await until(async () => (await containers()).length === 1, containers);
    const [{ pid = null, name = '' } = {}] = await containers();
    expect([name, replacedFilesOf(Number(pid))]).toEqual(['stellwerk-router/nginx-2.0', []]);
    expect((await host.ask('http://last.test/')).text).toBe('/ ');
  });
});
