import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { request } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { appLoginOf } from '../../../src/http/access/app-login-page.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { clusterObstacle, DeployCluster, type RunOptions } from '../../support/cluster/deploy-cluster.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

const obstacle = clusterObstacle() ?? missingPrograms('openssl');
const quick = 'memory: 32Mi\ninstances: 1\nupdate: { watch: 0s }\n';
let cluster: DeployCluster;

async function exits(expected: number, line: string, options: RunOptions = {}): Promise<string> {
  const { code, output } = await cluster.run(line.split(' '), options);
  expect(code, output).toBe(expected);
  return output;
}

function ask(url: string, cookie = '', body?: object) {
  const headers = {
    cookie,
    accept: 'text/html, application/json',
    origin: new URL(url).origin,
    'content-type': 'application/json',
  };
  const sent = body && { method: 'POST', body: JSON.stringify(body) };
  return cluster.entry.http(url, { rejectUnauthorized: false, headers, ...sent });
}

/** Adds a person, logs in as a browser does, and opens a WebSocket to the app `chat`. */
async function connectionOf(name: string): Promise<Socket> {
  const cookieIn = ({ headers }: Awaited<ReturnType<typeof ask>>) => headers['set-cookie']?.[0]?.split(';')[0];
  const token = /[0-9a-f]{40}/.exec(await exits(0, `users add ${name} --role view`))?.[0];
  const session = cookieIn(await ask('https://ui.own.test/v1/login', '', { token }));
  const first = await ask('https://chat.own.test/');
  const { fields } = appLoginOf(new URL(first.headers.location ?? ''));
  const { body } = await ask('https://ui.own.test/v1/sessions/apps', session, fields);
  const { url } = JSON.parse(body);
  expect(url, body).toBeDefined();
  const cookie = cookieIn(await ask(url, cookieIn(first)));
  const headers = { host: 'chat.own.test', cookie, connection: 'upgrade', upgrade: 'websocket' };
  const asked = request({ host: cluster.entry.ip, servername: headers.host, rejectUnauthorized: false, headers }).end();
  const [, socket] = await once(asked, 'upgrade');
  onTestFinished(() => socket.destroy());
  return socket.on('error', () => {}).resume();
}

async function echoes(socket: Socket): Promise<void> {
  socket.write('ping');
  expect(String(await once(socket, 'data'))).toBe('ping');
}

describe.skipIf(skipped(obstacle === null, 'the defaults for privacy', obstacle ?? ''))('by default', () => {
  beforeAll(async () => {
    cluster = new DeployCluster(1);
    await cluster.start();
  }, 300_000);
  afterAll(() => cluster.stop());

  it('a command sends no token in clear text, until that is allowed for the cluster', async () => {
    const env = { STELLWERK_CLEAR_TEXT_HOSTS: '', STELLWERK_CLUSTERS_FILE: join(cluster.dir, 'clusters.json') };
    const add = `clusters add lab ${cluster.entry.addr}`;
    for (const line of ['users list', 'users list --as root'])
      expect(await exits(2, line, { env })).toContain('your token was not sent');
    await exits(2, `${add} --as root`, { env, to: [] });
    await exits(0, `${add} --allow-clear-text`, { env, to: [] });
    for (const to of ['lab', cluster.entry.addr]) await exits(0, 'users list', { env, to: [to] });
  });

  it('a key belongs to one person', async () => {
    const key = join(cluster.dir, 'ben');
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
    await exits(0, `users add ben ${key}.pub`);
    expect(await exits(1, `users add ci ${key}.pub`)).toContain('belongs to ben');
  });

  it('visitors do not get the metrics of a program', async () => {
    await exits(0, 'deploy', { cwd: cluster.sample('counter', { manifest: `${quick}metrics: /metrics\n` }) });
    const statusOf = async (path: string) => (await cluster.entry.http(`http://counter.apps.test${path}`)).status;
    const paths = ['/', '/metrics', '/Metrics/', '//%6detrics?a', '/metrics-guide'];
    expect(await Promise.all(paths.map(statusOf))).toEqual([200, 404, 404, 404, 200]);
  });

  it('a notification has the output of a program without its secrets', async () => {
    const received: string[] = [];
    const chat = createServer(async (asked, reply) => {
      received.push(await textOf(asked));
      reply.end('ok');
    });
    await once(chat.listen(0, cluster.network.ipOf(154)), 'listening');
    onTestFinished(() => void chat.close());
    const { address, port } = chat.address() as AddressInfo;
    await exits(0, `receivers add http://${address}:${port}/chat --format slack --no-test`);
    const script =
      '/bin/server & until test -e /data/down; do /bin/sleep 0.2; done; echo "Bearer $PAYMENT_KEY"; exit 1';
    const cwd = cluster.sample('pay', {
      manifest: `${quick}volumes: {/data: data}\nrun: [/bin/sh, -c, '${script}']\n`,
    });
    await exits(0, 'secrets set pay PAYMENT_KEY', { cwd, input: 'sk_live_4711' });
    await exits(0, 'deploy', { cwd });
    await cluster.run(['exec', 'pay', '/bin/touch', '/data/down']);
    await cluster.until('the message', () => received.some((each) => each.includes('Bearer ***')));
    expect(received.join()).not.toContain('sk_live');
  }, 240_000);

  it('the connections of a removed person end, also those that an earlier agent has admitted', async () => {
    const files = Object.entries(selfSigned('DNS:*.own.test'));
    for (const [name, text] of files) writeFileSync(join(cluster.dir, name), text);
    await exits(0, `certificates add *.own.test ${join(cluster.dir, 'certificate')} ${join(cluster.dir, 'key')}`);
    await exits(0, 'ui publish ui.own.test');
    const manifest = `${quick}http: chat.own.test\ntls: own\nlogin: team\n`;
    await exits(0, 'deploy', { cwd: cluster.sample('chat', { manifest }) });
    const [ann, bob, eve] = [await connectionOf('ann'), await connectionOf('bob'), await connectionOf('eve')];

    await exits(0, 'users remove ann');
    await cluster.until('the end of the connection', () => ann.destroyed);
    for (const socket of [bob, eve]) await echoes(socket);

    await cluster.entry.restartAgent();
    await cluster.leader();
    await exits(0, 'users logout bob');
    await cluster.until('the end of the connection', () => bob.destroyed);
    await echoes(eve);
  }, 240_000);
});
