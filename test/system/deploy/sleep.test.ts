import { once } from 'node:events';
import { cpSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { connect } from 'node:http2';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { EventsAnswer } from '../../../src/agent/events/api.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { copyLibraries } from '../../support/libraries.ts';
import { succeed } from '../../support/running.ts';
import type { SampleOptions } from '../../support/sample.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { isThorough } from '../../support/thorough.ts';
import { patiently, url } from './deployed-shop.ts';

const obstacle = clusterObstacle();
const manifestOf = (more = '') =>
  `instances: { min: 0, sleep-after: 1s }\nmemory: 256Mi\ncheck: /health\ntls: off\nupdate: { watch: 0s }\n${more}`;

describe.skipIf(skipped(obstacle === null, 'sleeping apps', obstacle ?? ''))(
  'an app with min: 0',
  { timeout: 300_000 },
  () => {
    let cluster: DeployCluster;
    let place: { readonly host: string; readonly container: string };

    const home = () => cluster.host(place.host);
    const away = () => cluster.hosts.filter((each) => each !== home());
    const container = async () => (await home().tree.status()).containers.find(({ name }) => name === place.container);
    const asleep = () => expect.poll(async () => (await container())?.phase, patiently).toBe('asleep');
    const treeLog = () => readFileSync(home().path('log/master.log'), 'utf8');
    const wakings = () => treeLog().split(`${place.container}: has woken`).length - 1;

    async function locate(app = 'shop'): Promise<void> {
      place = await cluster.until(`one ready instance of ${app}`, async () => {
        const [first, other] = (await cluster.app(app)).processes[0]?.instances ?? [];
        return other === undefined && first?.state === 'ready' && first;
      });
    }

    async function deploy(sample: SampleOptions, app = 'shop'): Promise<void> {
      await succeed(cluster.run(['deploy'], { cwd: cluster.sample(app, sample) }));
      await locate(app);
    }

    async function webSocket(ip: string): Promise<Socket> {
      const headers = { host: new URL(url).host, connection: 'upgrade', upgrade: 'websocket' };
      return (await once(request({ host: ip, headers, agent: false }).end(), 'upgrade'))[1];
    }

    beforeAll(async () => {
      cluster = new DeployCluster(3);
      // A request waits at most 60 s, which must cover the detection of a lost host, an election and the next start.
      cluster.timing = 'lan';
      await cluster.start();
      await deploy({ manifest: manifestOf('metrics: /metrics') });
    }, 240_000);
    afterAll(() => cluster?.stop());

    const step = story();

    step('falls asleep despite checks and scrapes, has no process, and is no problem', async () => {
      await asleep();
      expect(await container()).toMatchObject({ pid: null, knotPid: null, lastEnd: null, restarts: 0 });
      await expect.poll(async () => (await cluster.app('shop')).processes[0]?.sleep?.state, patiently).toBe('asleep');
      const status = await cluster.run(['status', 'shop']);
      expect(status.code, status.output).toBe(0);
      expect(status.stdout).toMatch(/web +asleep.*web has been asleep since/s);
      expect((await cluster.entry.overview()).problems.filter(({ app }) => app === 'shop')).toEqual([]);
      expect(wakings()).toBe(0);
    });

    step('starts once for a thousand requests, and stays awake for a silent WebSocket', async () => {
      const send = (id: number) =>
        cluster.hosts[id % 3]!.http(url, { timeout: 120_000, ...(id % 2 === 0 && { method: 'POST', body: 'order' }) });
      const [socket, ...answers] = await Promise.all([
        webSocket(away()[0]!.ip),
        ...Array.from({ length: 1000 }, (_, id) => send(id)),
      ]);
      expect(answers.filter(({ status, body }) => status !== 200 || body !== 'v1')).toEqual([]);
      await pause(3_500);
      socket.write('still there');
      expect(`${(await once(socket, 'data'))[0]}`).toBe('still there');
      expect(await container()).toMatchObject({ phase: 'running', restarts: 0 });
      expect(wakings()).toBe(1);
      socket.destroy();
      await asleep();
      const texts = async () =>
        (await cluster.entry.get<EventsAnswer>('/v1/events?app=shop&kind=sleep,wake')).events.map(({ text }) => text);
      await expect
        .poll(texts, patiently)
        .toEqual([
          expect.stringMatching(/^web falls asleep on web\d after 1 ?s without requests$/),
          expect.stringMatching(/^web has woken on web\d in \d+\.\d\d s, for a request$/),
        ]);
    });

    step('wakes without a leader, for a request that has arrived while no tree ran', async () => {
      await Promise.all(away().map((host) => host.kill('agent')));
      await home().kill('tree');
      const answer = away()[0]!.http(url, { method: 'POST', body: 'order', timeout: 120_000 });
      await home().start('tree');
      expect(await answer).toMatchObject({ status: 200, body: 'v1' });
      await asleep();
      await Promise.all(away().map((host) => host.start('agent')));
      await cluster.leader();
    });

    describe('then', () => {
      step('fails no request of wrk, whose pauses end at all moments of falling asleep', async () => {
        const script = join(cluster.home, 'pauses.lua');
        // All connections send for 0.3 s, and then pause for a time between 2 s and 4 s that grows with each round.
        writeFileSync(
          script,
          `local ffi = require 'ffi'
ffi.cdef 'int gettimeofday(long *, void *);'
local time, from, round = ffi.new 'long[2]', ${Date.now()}, 0
wrk.method = os.getenv 'METHOD'
function delay()
  ffi.C.gettimeofday(time, nil)
  local now = tonumber(time[0]) * 1000 + tonumber(time[1]) / 1000
  while now >= from + 300 do from, round = from + 2300 + round * ${isThorough ? 70 : 370} % 2000, round + 1 end
  return math.max(0, from - now)
end`,
        );
        const before = wakings();
        const reports = await Promise.all(
          cluster.hosts.map(({ ip }, index) => {
            const options = [
              '-t1',
              '-c8',
              isThorough ? '-d90s' : '-d20s',
              '--timeout',
              '60s',
              '-s',
              script,
              '-H',
              `Host: ${new URL(url).host}`,
            ];
            return succeed(
              cluster.exec(['env', `METHOD=${index === 0 ? 'POST' : 'GET'}`, 'wrk', ...options, `http://${ip}/`]),
            );
          }),
        );
        for (const { stdout } of reports) {
          expect(stdout).toMatch(/[1-9]\d+ requests in/);
          expect(stdout).not.toMatch(/Non-2xx|Socket errors/);
        }
        expect(wakings() - before).toBeGreaterThan(0);
      });

      step('wakes for exec and stays awake for it, but not for logs or run', async () => {
        await asleep();
        const before = wakings();
        await succeed(cluster.run(['logs', 'shop']));
        expect((await succeed(cluster.run(['run', 'shop', 'echo', 'alone']))).stdout).toContain('alone');
        expect(wakings()).toBe(before);
        const { stdout } = await succeed(cluster.run(['exec', 'shop', 'sh', '-c', 'sleep 5; echo inside']));
        expect(stdout).toContain('inside');
        await asleep();
      });

      step('is deployed while it sleeps, and holds uploads during a slow start', async () => {
        await deploy({ version: 'v2', delay: 5_000 });
        await asleep();
        const upload = { method: 'PUT', body: 'x'.repeat(2_000_000), timeout: 120_000 };
        const answers = await Promise.all(cluster.hosts.flatMap((host) => [host.http(url), host.http(url, upload)]));
        expect(answers.map(({ status, body }) => `${status} ${body}`)).toEqual(Array(6).fill('200 v2'));
      });

      step('is rolled back and restarted while it sleeps', async () => {
        for (const command of ['rollback', 'restart']) {
          await asleep();
          await succeed(cluster.run([command, 'shop']));
          await locate();
          expect((await cluster.entry.http(url, { method: 'POST' })).body).toBe('v1');
        }
      });

      step('is still asleep after a reboot, and wakes without any agent', async () => {
        await asleep();
        await Promise.all(away().map((host) => host.kill('agent')));
        await home().switchOff();
        await home().switchOn();
        await asleep();
        await expect
          .poll(
            async () =>
              (
                await home()
                  .http(url)
                  .catch(() => null)
              )?.status,
            patiently,
          )
          .toBe(200);
        await asleep();
        await home().kill('agent');
        expect((await away()[0]!.http(url)).status).toBe(200);
        await Promise.all(cluster.hosts.map((host) => host.start('agent')));
        await cluster.leader();
      });

      step('wakes for another app that connects by name, also to a second port, and for a published port', async () => {
        await deploy({ ports: [8080, 9090], manifest: manifestOf('port: 8080\npublish: ["7070:9090"]\n') }, 'store');
        const client = 'instances: 3\nmemory: 32Mi\ntls: off\nupdate: { watch: 0s }\nreaches: [store/web]\n';
        await succeed(cluster.run(['deploy'], { cwd: cluster.sample('client', { manifest: client }) }));
        for (const host of [home(), away()[0]!]) {
          for (const port of [8080, 9090]) {
            await asleep();
            const words = ['exec', '--host', host.name, 'client', 'wget', '-qO-', `http://web.store:${port}/`];
            expect((await succeed(cluster.run(words))).stdout).toBe('v1');
          }
          await asleep();
          expect((await host.http('http://store:7070/')).body).toBe('v1');
        }
      });

      step('holds gRPC calls', async () => {
        const cwd = cluster.sample('calls', {
          manifest: manifestOf('run: /bin/node /calls.js\n').replace('/health', 'tcp').replace('tls: off\n', ''),
        });
        copyLibraries([process.execPath], cwd);
        cpSync(realpathSync(process.execPath), join(cwd, 'bin/node'));
        writeFileSync(
          join(cwd, 'calls.js'),
          `const server = require('http2').createServer((asked, answer) => {
          answer.setHeader('content-type', 'application/grpc');
          answer.addTrailers({ 'grpc-status': '0' });
          asked.pipe(answer);
        });
        setTimeout(() => server.listen(8080), 4000);`,
        );
        for (const [name, text] of Object.entries(selfSigned('DNS:calls.apps.test')))
          writeFileSync(join(cluster.home, name), text);
        await succeed(cluster.run(['certificates', 'add', 'calls.apps.test', 'certificate', 'key']));
        await deploy({}, 'calls');
        const tls = { servername: 'calls.apps.test', rejectUnauthorized: false };
        await cluster.until('the certificate', () =>
          away()[0]!.http('https://calls.apps.test/.well-known/stellwerk/', tls),
        );
        await asleep();
        const session = connect(`https://${away()[0]!.ip}`, tls);
        const headers = { ':authority': 'calls.apps.test', ':method': 'POST', 'content-type': 'application/grpc' };
        const call = session.request(headers).end('message');
        const [[data], [trailers]] = await Promise.all([once(call, 'data'), once(call, 'trailers')]);
        session.destroy();
        expect([`${data}`, trailers['grpc-status']]).toEqual(['message', '0']);
      });

      step('refuses the waiting requests and reports a problem if the program does not start', async () => {
        const manifest = manifestOf('volumes: { /data: data }\nrun: test ! -e /data/broken && exec /bin/server\n');
        await deploy({ manifest }, 'notes');
        await asleep();
        await succeed(cluster.run(['exec', 'notes', 'touch', '/data/broken']));
        await asleep();
        expect((await away()[0]!.http('http://notes.apps.test/', { timeout: 120_000 })).status).toBe(503);
        const kinds = async () => (await cluster.entry.overview()).problems.map(({ kind, app }) => `${app} ${kind}`);
        await expect.poll(kinds, patiently).toContain('notes instance-failing');
        const [whole, own] = [
          await cluster.run(['status', 'shop']),
          await cluster.run(['status', 'shop', '--app-only']),
        ];
        expect([whole.code, own.code], own.output).toEqual([1, 0]);
        expect(own.stdout).toMatch(/^Other apps have \d problems?\./m);
      });

      step('answers a request from the successor if its host is lost while it sleeps', async () => {
        await locate();
        await asleep();
        const [other] = away();
        await home().switchOff();
        expect(await other!.http(url, { timeout: 120_000 })).toMatchObject({ status: 200, body: 'v1' });
      });
    });
  },
);
