import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { ProcessView } from '../../../src/apps/model/api.ts';
import type { LogLine } from '../../../src/apps/model/logs.ts';
import type { AuditEntry } from '../../../src/http/access/audit.ts';
import { clusterObstacle, DeployCluster, type RunOptions } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import type { Running } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { sshdSettings } from '../../support/sshd.ts';
import { until } from '../../support/until.ts';

const obstacle = clusterObstacle() ?? missingPrograms('sshd', 'ssh-keygen', 'openssl');
const shopUrl = 'http://shop.apps.test/';
/** Runs its arguments in a terminal of 31 rows and 97 columns. */
const inTerminal = [
  'python3',
  '-c',
  'import pty, sys; pty.spawn(["sh", "-c", \'stty rows 31 cols 97; exec "$@"\', "sh"] + sys.argv[1:])',
];

describe.skipIf(skipped(obstacle === null, 'the commands for apps', obstacle ?? ''))(
  'the commands for apps',
  { timeout: 240_000 },
  () => {
    let cluster: DeployCluster;
    /** Anna works in the folder of shop. She has a key for sshd and no token. */
    let anna: RunOptions;

    async function ends(code: number, running: Running): Promise<string> {
      const ended = await running;
      expect(ended.code, ended.output).toBe(code);
      return ended.output;
    }

    function run(code: number, line: string | readonly string[], options?: RunOptions): Promise<string> {
      return ends(code, cluster.run(typeof line === 'string' ? line.split(' ') : line, options));
    }

    function deployShop(version: string, instances: number): Promise<string> {
      const manifest = `cluster: ssh://root@${cluster.host(1).ip}\ninstances: ${instances}\nmemory: 32Mi\ncpu: 0.01\nupdate: { watch: 0s, drain: 2s }\n`;
      cluster.sample('shop', { version, manifest });
      return run(0, 'deploy', anna);
    }

    function deployWithVolume(app: string): Promise<string> {
      const manifest = 'instances: 1\nmemory: 32Mi\nvolumes: { /data: data }\n';
      return run(0, 'deploy', { cwd: cluster.sample(app, { manifest }) });
    }

    async function webOf(app: string): Promise<ProcessView> {
      return (await cluster.app(app)).processes[0]!;
    }

    function allowAnna(): Promise<string> {
      return run(0, `users add anna ${join(cluster.dir, 'anna/.ssh/id_ed25519.pub')} --apps shop`);
    }

    async function admitAnna(): Promise<RunOptions> {
      const host = cluster.host(1);
      const home = join(cluster.dir, 'anna');
      const [key, hostKey] = [join(home, '.ssh/id_ed25519'), host.path('host-key')];
      for (const folder of [join(home, '.ssh'), '/run/sshd']) mkdirSync(folder, { recursive: true });
      for (const file of [key, hostKey]) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file]);
      const forced = `${stellwerk.join(' ')} receive --to ${host.addr} --key-file ${host.path('config/receive.key')} anna`;
      writeFileSync(host.path('authorized'), `restrict,command="${forced}" ${readFileSync(`${key}.pub`)}`);
      writeFileSync(
        host.path('sshd_config'),
        `HostKey ${hostKey}\nAuthorizedKeysFile ${host.path('authorized')}\n${sshdSettings}`,
      );
      writeFileSync(join(home, 'known'), `* ${readFileSync(`${hostKey}.pub`)}`);
      // ssh ignores HOME.
      writeFileSync(
        join(home, 'ssh'),
        `#!/bin/sh\nexec /usr/bin/ssh -F none -i ${key} -o UserKnownHostsFile=${home}/known "$@"\n`,
        { mode: 0o755 },
      );
      const sshd = host.exec(['/usr/sbin/sshd', '-D', '-e', '-f', host.path('sshd_config')]);
      await until(() => sshd.output().includes('listening'), sshd.output);
      await allowAnna();
      return { to: [], cwd: join(cluster.home, 'shop'), env: { HOME: home, PATH: `${home}:${process.env.PATH}` } };
    }

    beforeAll(async () => {
      cluster = new DeployCluster();
      await cluster.start();
      anna = await admitAnna();
      await Promise.all([deployShop('v1', 4), deployWithVolume('wiki')]);
    }, 400_000);
    afterAll(() => cluster.stop());

    it('a drain under load moves all but the process with a volume, which runs again after undrain', async () => {
      const host = (await webOf('wiki')).volumes[0]?.host ?? '';
      const before = await cluster.routerWorkers();
      const load = cluster.load(shopUrl, 50);
      const text = await run(4, `hosts drain ${host} --reason kernel`);
      expect(text).toMatch(/shop\/web.* to web\d.* ready; 0 connections left on web\d after/);
      expect(text).toMatch(/wiki\/web +stays: its volume "data".*\n1 instance is still there. --stop-rest/);
      expect(await run(0, `hosts drain ${host} --stop-rest`)).toContain(`wiki/web has stopped. ${host} is empty`);
      expect((await cluster.host(host).tree.status()).containers).toMatchObject([{ sandbox: 'stellwerk-router' }]);

      // Nothing fits now.
      const status = await run(1, 'status wiki');
      for (const { name } of cluster.hosts)
        expect(status).toMatch(
          new RegExp(`${name} +${name === host ? 'drained.*: kernel' : `the volume "data" is on ${host}`}`),
        );
      expect(await run(0, `hosts undrain ${host}`)).toContain(`${host} takes work again. wiki/web runs there.`);
      expect((await load.stop()).failures).toEqual([]);
      expect(before, 'no nginx is reloaded').toEqual(expect.arrayContaining([...(await cluster.routerWorkers())]));
    });

    it.each(['exec', 'run'])('%s passes on exit code, signal, terminal size and standard input', async (verb) => {
      const waiting = cluster.run(
        [verb, 'shop', 'sh', '-c', 'trap "exit 9" INT; echo waits; while true; do sleep 1; done'],
        anna,
      );
      const [copied, , missing, size] = await Promise.all([
        run(7, [verb, 'sh', '-c', 'cat; echo $WEB_HOST; exit 7'], { ...anna, input: 'input\n' }),
        run(143, [verb, 'shop', 'sh', '-c', 'kill $$']),
        run(124, `${verb} shop nothing`),
        ends(0, cluster.exec([...inTerminal, ...stellwerk, verb, '-t', 'stty', 'size'], { ...anna, input: null })),
      ]);
      expect(copied).toBe('input\n10.82.0.1\n');
      expect(missing).toContain('nothing');
      expect(size).toContain('31 97');
      await until(() => waiting.output().includes('waits'), waiting.output);
      waiting.child.kill('SIGINT');
      await ends(9, waiting);
      await until(async () => (await cluster.app('shop')).runs.length === 0);
    });

    it('deploy says after Ctrl-C that its update continues', async () => {
      const cwd = cluster.sample('slow', { manifest: 'instances: 1\nmemory: 32Mi\nupdate: { watch: 5min }\n' });
      const deploying = cluster.run(['deploy', '--json'], { cwd });
      await until(() => deploying.output().includes('"accepted"'), { limitMs: 120_000, tell: deploying.output });
      deploying.child.kill('SIGINT');
      expect((await deploying).stderr).toContain('Interrupted. The update to r1 continues');
      await run(0, 'apps remove slow');
    });

    it('logs -f has each line of three hosts once and in order during a deployment', async () => {
      await deployShop('v2', 3);
      const following = cluster.run(['logs', '-f', '--json'], anna);
      await until(() => following.output() !== '');
      let sent = 0;
      let isDeployed = false;
      const send = () => cluster.entry.http(`${shopUrl}?id=line${sent++}`, { method: 'POST' });
      await send();
      const deployed = deployShop('v3', 3).finally(() => {
        isDeployed = true;
      });
      const keepSending = async (): Promise<void> => {
        while (!isDeployed) await Promise.all([send(), sleep(20)]);
      };
      await Promise.all([deployed, keepSending()]);
      const lines = (): LogLine[] =>
        following
          .output()
          .split('\n')
          .slice(0, -1)
          .filter((line) => line.includes('POST line'))
          .map((line) => JSON.parse(line));
      await until(
        () => lines().length >= sent,
        () => [sent, lines().length],
      );
      following.child.kill();
      expect(
        lines()
          .map(({ text }) => text)
          .sort(),
      ).toEqual(Array.from({ length: sent }, (_, index) => `POST line${index}`).sort());
      expect(new Set(lines().map(({ host }) => host)).size).toBe(3);
      const times = lines().map(({ time }) => time ?? 0);
      expect(Math.max(...times.map((time, index) => (times[index - 1] ?? time) - time))).toBeLessThan(1_000);

      const ofRelease = async (release: number | null) =>
        (await cluster.run(['logs', 'shop', '-n', '10000', '--release', `r${release}`])).output;
      expect(await ofRelease((await cluster.app('shop')).release)).not.toMatch(/POST line0$/m);
      const first = lines().find(({ text }) => text === 'POST line0');
      expect(await ofRelease(Number(/-r(\d+)-/.exec(first?.instance ?? '')?.[1]))).toMatch(
        /^web\d web\.\d+: POST line0$/m,
      );
      expect(await run(0, 'logs shop --requests -n 2')).toMatch(/^(web1 web: 200 .*"POST \/.*\n){2}$/);
      expect(await run(0, 'apps top')).toMatch(/shop\/web +3 of 3 +[\d.]+ /);
    });

    it('restart and rollback lose no request, and pause holds on all hosts when it returns', async () => {
      const statuses = () => Promise.all(cluster.hosts.map(async (host) => (await host.http(shopUrl)).status));
      await deployShop('v4', 3);
      const load = cluster.load(shopUrl, 30);
      const startMs = Date.now();
      await run(0, 'restart shop');
      expect(
        (await webOf('shop')).instances.filter(({ state, since }) => state === 'ready' && since < startMs),
      ).toEqual([]);
      await run(0, 'rollback r1', anna);
      expect((await cluster.entry.http(shopUrl, { method: 'POST' })).body).toContain('v1');
      expect((await load.stop()).failures).toEqual([]);
      await run(0, 'apps pause shop --message soon');
      expect(await statuses()).toEqual([503, 503, 503]);
      expect(JSON.parse(await run(0, 'apps resume shop --json'))).toMatchObject({ app: 'shop', paused: false });
      expect(await statuses()).toEqual([200, 200, 200]);
    });

    it('the routers send a domain to the app that has taken it from another', async () => {
      const versionAt = async (url: string) => (await cluster.entry.http(url)).body;
      const keys = 'instances: 1\nmemory: 32Mi\ncpu: 0.01\ntls: off\nupdate: { watch: 0s }\n';
      const news = { cwd: cluster.sample('news', { version: 'news', manifest: `http: news.test\n${keys}` }) };
      await run(0, 'deploy', news);
      const next = { cwd: cluster.sample('next', { version: 'next', manifest: `http: news.test\n${keys}` }) };
      await run(0, 'deploy --take-from news', next);
      expect(await versionAt('http://news.test/')).toContain('next');
      await Promise.all([run(0, 'apps remove next'), run(0, 'apps remove news')]);
    });

    it('the key of one app is refused for another app and for a drain, with an entry in the audit log', async () => {
      const lines = [
        'scale wiki web=0',
        'logs wiki',
        'logs wiki -f',
        'restart wiki --all-at-once',
        'hosts drain web2',
        'exec wiki true',
      ];
      for (const text of await Promise.all(lines.map((line) => run(line.startsWith('exec') ? 124 : 1, line, anna))))
        expect(text).toMatch(/you may (act on|read the logs of) .* only|needs an administrator/);
      const { entries } = await cluster.host(1).get<{ readonly entries: readonly AuditEntry[] }>('/v1/audit');
      const own = entries.filter(({ principal }) => principal === 'anna');
      expect(
        own
          .filter(({ status }) => status === 403)
          .map(({ path }) => path.split('/')[2])
          .sort(),
      ).toEqual(['exec', 'logs', 'logs', 'operations', 'restart', 'wait_action']);
      expect(own.map(({ command }) => command)).toContainEqual(
        expect.stringMatching(/^role=shop action=deploy release=\w+/),
      );
      await run(0, 'users remove anna');
      onTestFinished(async () => void (await allowAnna()));
      expect(await run(1, 'status', anna)).toContain('does not know this login');
    });

    it('certificate installs, lists and removes a certificate', async () => {
      const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out cert.pem';
      await ends(
        0,
        cluster.exec(`openssl ${request} -subj /CN=own.test -addext subjectAltName=DNS:own.test`.split(' ')),
      );
      expect(await run(0, 'certificates add own.test cert.pem key.pem')).toContain('own.test: own certificate until');
      expect(JSON.parse(await run(0, 'certificates list own.test --json'))).toMatchObject({ source: 'own' });
      await run(0, 'certificates remove own.test');
      await run(1, 'certificates list own.test');
    });

    it('remove frees names and doors, and keeps volumes for the next deployment', async () => {
      const { door, volumes } = await webOf('wiki');
      const home = cluster.host(volumes[0]?.host ?? '');
      await run(0, ['exec', 'wiki', 'sh', '-c', 'echo kept > /data/file']);
      expect(await run(0, 'apps remove wiki')).toContain(`The volume "data" stays on ${home.name}`);
      await until(async () => !JSON.stringify(await cluster.entry.get('/v1/doors')).includes(`:${door},`));
      await until(async () => (await home.http('http://wiki.apps.test/')).status === 421);
      await deployWithVolume('wiki');
      expect(await run(0, 'exec wiki cat /data/file')).toBe('kept\n');
    });

    it('move needs --force while the data is available, and remove --volumes deletes a volume', async () => {
      await deployWithVolume('diary');
      const home = (await webOf('diary')).volumes[0]?.host;
      const other = cluster.hosts.find(({ name }) => name !== home)!;
      expect(await run(1, `volumes move diary/web ${other.name}`)).toContain('--force');
      expect(await run(0, `volumes move diary/web ${other.name} --force --yes`)).toContain(
        `1 of 1 ready   ${other.name}`,
      );
      expect(existsSync(other.path('data/volumes/diary/data'))).toBe(true);
      await run(0, 'apps remove diary --volumes --yes');
      expect(existsSync(other.path('data/volumes/diary/data'))).toBe(false);
    });
  },
);
