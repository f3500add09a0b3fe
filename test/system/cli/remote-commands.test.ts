import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { AlertsAnswer } from '../../../src/features/alerts/api.ts';
import { selfSigned } from '../../apps/self-signed.ts';
import { remoteCommands } from '../../cli/remote-samples.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { succeed } from '../../support/running.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { sshdSettings } from '../../support/sshd.ts';
import { isThorough } from '../../support/thorough.ts';
import { until } from '../../support/until.ts';

const obstacle = clusterObstacle() ?? missingPrograms('sshd', 'ssh-keygen');

describe.skipIf(skipped(obstacle === null, 'remote commands through ssh', obstacle ?? ''))('remote commands', () => {
  let cluster: DeployCluster;
  let login: string;
  let closedPort: string;
  const at = (name: string): string => join(cluster.home, name);

  function project(name: string, manifest: string): string {
    mkdirSync(at(name), { recursive: true });
    writeFileSync(at(`${name}/stellwerk.yaml`), manifest);
    writeFileSync(at(`${name}/index.html`), 'hello');
    return at(name);
  }

  /** On the user's computer, which has no agent. */
  function run(words: readonly string[], cwd = cluster.home) {
    return cluster.exec([...stellwerk, ...words], { cwd, env: { PATH: `${at('bin')}:${process.env.PATH}` } });
  }

  async function json(cwd: string, ...words: readonly string[]) {
    const { code, stdout, output } = await run([...words, '--json'], cwd);
    expect(code, output).toBe(0);
    return JSON.parse(stdout);
  }

  /** Lets anna log in to the first host, with the forced command that `stellwerk setup` installs. */
  async function startSshd(): Promise<void> {
    const host = cluster.host(1);
    for (const key of ['host', 'anna']) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', at(key)]);
    const receive = [...stellwerk, 'receive', 'anna', '--to', host.addr, '--key-file', host.path('config/receive.key')];
    writeFileSync(at('authorized'), `restrict,command="${receive.join(' ')}" ${readFileSync(at('anna.pub'))}`);
    writeFileSync(at('known'), `* ${readFileSync(at('host.pub'))}`);
    writeFileSync(at('sshd_config'), `HostKey ${at('host')}\nAuthorizedKeysFile ${at('authorized')}\n${sshdSettings}`);
    // ssh ignores HOME, so a wrapper gives it the files of this test.
    mkdirSync(at('bin'));
    writeFileSync(
      at('bin/ssh'),
      `#!/bin/sh\nexec /usr/bin/ssh -F none -o BatchMode=yes -i ${at('anna')} -o UserKnownHostsFile=${at('known')} "$@"\n`,
      { mode: 0o755 },
    );
    mkdirSync('/run/sshd', { recursive: true });
    host.spawn('sshd', ['/usr/sbin/sshd', '-D', '-e', '-f', at('sshd_config')]);
    await until(
      () => host.log('sshd').includes('listening'),
      () => host.log('sshd'),
    );
    const allowed = await cluster.run(['users', 'add', 'anna', at('anna.pub'), '--admin']);
    expect(allowed.code, allowed.output).toBe(0);
  }

  beforeAll(async () => {
    cluster = new DeployCluster(1);
    await cluster.start({ router: null, agent: { 'bind-localhost': true } });
    login = `ssh://root@${cluster.host(1).ip}`;
    closedPort = `${cluster.host(1).ip}:9`;
    await startSshd();
  });
  afterAll(() => cluster.stop());

  const lines = remoteCommands.map(({ name, args, unreachable }) => ({
    name,
    words: [...name.split(' '), ...args],
    unreachable,
  }));

  // Other system tests run these against a cluster, and they connect in the same way as a command that is not listed.
  const furtherVerbs = {
    apps: 'variables outdated stop start lock remove',
    releases: 'diff',
    secrets: 'list import remove',
    jobs: 'history logs run cancel suspend resume',
    db: 'url dump load',
    volumes: 'snapshots snapshot restore fetch import rename remove',
    backups: 'status run off',
    hosts: 'disk undrain',
    operations: 'follow cancel',
    users: 'change remove distrust sessions logout',
    sites: 'name join key off accept',
    certificates: 'add remove',
    acme: 'bind',
    receivers: 'remove test',
    'log-drains': 'add remove',
    connections: 'list revoke',
  };
  const variants = Object.entries(furtherVerbs).flatMap(([noun, verbs]) =>
    verbs.split(' ').map((verb) => `${noun} ${verb}`),
  );

  const chosen = lines.filter(({ name }) => isThorough || !variants.includes(name));
  it.each(chosen)('$name reads the project, and explains a refused connection and a failed login', async (each) => {
    const { code, output } = await run(each.words, project('closed', `cluster: [${closedPort}, ${login}:9]\n`));
    for (const text of [`ECONNREFUSED ${closedPort}`, `${login}:9: ssh has ended with status 255`])
      expect(output).toContain(text);
    expect(output).toMatch(/\nNo agent listens at that address.*\nssh could not log in/s);
    expect(code).toBe(each.unreachable);
  });

  // All commands choose their hosts in `chooseTargets`. These reach it in different ways.
  const ways = [
    'deploy',
    'status',
    'exec',
    'alerts list',
    'hosts drain',
    'sync push',
    'verwalter explain',
    'users list',
  ];
  it.each(lines.filter(({ name }) => isThorough || ways.includes(name)))(
    '$name prefers --to to the project',
    async ({ name, words, unreachable }) => {
      const given = words.toSpliced(name === 'exec' || name === 'run' ? 1 : words.length, 0, '--to', `${login}:9`);
      const { code, output } = await run(given, project('closed', `cluster: ${closedPort}\n`));
      expect(output).toContain(`${login}:9: ssh has ended with status 255\nssh could not log in`);
      expect(code).toBe(unreachable);
    },
  );

  it('print JSON through the ssh login that the project names', async () => {
    const shop = project('shop', `cluster: [${closedPort}, ${login}]\n`);
    expect(await json(shop, 'alerts', 'silence', 'disk-full')).toMatchObject({
      silence: { kind: 'disk-full', by: 'anna' },
    });
    expect(await json(shop, 'alerts')).toMatchObject({ silences: [{ kind: 'disk-full' }] });
    expect(await json(shop, 'alerts', 'silence', 'disk-full', '--undo')).toMatchObject({ silence: null });
    expect(await json(shop, 'users', 'add', 'bert')).toMatchObject({ name: 'bert', token: expect.any(String) });
    expect(await json(shop, 'users', 'remove', 'bert')).toMatchObject({ removed: true });
    expect(await json(shop, 'users')).toMatchObject({ people: [{ name: 'anna', role: 'admin' }] });
    expect(await json(shop, 'hosts', 'invite')).toMatchObject({ invitation: expect.any(String), hosts: 1 });
    expect(await json(shop, 'sites')).toMatchObject({ name: null, keyCount: 0 });
    expect(await json(shop, 'sync', 'status', '/apps')).toMatchObject({ shares: [{ name: 'apps' }] });
    expect(await json(shop, 'sync', 'clean', '--plan')).toMatchObject({ plan: true, lines: [] });
    expect(await json(shop, 'verwalter', 'action', '{}')).toEqual({ registered: expect.any(Number) });
    expect((await json(shop, 'verwalter', 'pull', 'pulled')).written).toContain('pulled/input.json');
    const { hash } = JSON.parse(readFileSync(join(shop, 'pulled/schedule.json'), 'utf8'));
    expect(await json(shop, 'verwalter', 'diff', hash, 'pulled/schedule.json')).toEqual([]);
    expect(JSON.parse((await run(['verwalter', 'status', '--json'], shop)).stdout).hostname).toBe('web1');
    expect((await run(['verwalter', 'explain', 'none'], shop)).output).toContain('the schedule has no role "none"');
    await until(async () => (await cluster.host(1).api.get('/v1/top')).status === 200);
    expect(await json(shop, 'cantal', 'top')).toHaveProperty('processes');
  });

  describe('with a remembered cluster', () => {
    const remembering = (words: readonly string[], cwd = cluster.home) =>
      cluster.exec([...stellwerk, ...words], {
        cwd,
        env: { PATH: `${at('bin')}:${process.env.PATH}`, STELLWERK_CLUSTERS_FILE: at('clusters.json') },
      });
    const stored = () => JSON.parse(readFileSync(at('clusters.json'), 'utf8'));
    const store = (prod: object) =>
      writeFileSync(at('clusters.json'), JSON.stringify({ current: 'prod', clusters: [{ name: 'prod', ...prod }] }));

    it('work in any folder, and name the cluster only for a change', async () => {
      rmSync(at('clusters.json'), { force: true });
      expect(await remembering(['clusters', 'add', 'prod', login])).toMatchObject({ code: 0 });
      const again = await remembering(['clusters', 'add', 'two', login]);
      expect([again.code, again.output]).toEqual([1, expect.stringContaining('clusters rename prod two')]);
      const listed = await remembering(['hosts']);
      expect([listed.stdout, listed.output]).toEqual([expect.stringMatching(/^web1 .* leader/m), listed.stdout]);
      expect((await remembering(['status'])).stdout).toMatch(/^cluster +prod\b/);
      const added = await remembering(['users', 'add', 'cara', '--role', 'view']);
      expect(added.output).toContain(`Cluster: prod (${login})\n`);
      expect(await remembering(['users', 'add', 'cara'])).toMatchObject({ code: 1 });
      // Another right leaves the token valid, so none is printed.
      expect(await remembering(['users', 'change', 'cara', '--apps', 'shop'])).toMatchObject({ code: 0, stdout: '' });
      const { stdout: token } = await remembering(['users', 'change', 'cara', '--new-token']);
      expect([token, token === added.stdout]).toEqual([expect.stringMatching(/^\S{20,}\n$/), false]);
      expect(await remembering(['users', 'remove', 'cara'])).toMatchObject({ code: 0 });
    });

    it('use another host if the first is down, and ask that one first from then on', async () => {
      store({ hosts: [closedPort, login] });
      const { code, output } = await remembering(['apps', '--to', 'prod']);
      expect([code, output]).toEqual([0, expect.stringContaining(`because ${closedPort} cannot answer`)]);
      expect(stored().clusters[0].hosts).toEqual([login, closedPort]);
    });

    it('use the cluster of a stage', async () => {
      store({ hosts: [login] });
      const folder = project('staged', `cluster: ${closedPort}\nstages: {staging: {cluster: prod}}\n`);
      expect(await remembering(['secrets', '--stage', 'staging'], folder)).toMatchObject({ code: 0 });
      expect(await remembering(['events', 'staged_staging'], folder)).toMatchObject({ code: 0 });
      expect(await remembering(['secrets'], folder)).toMatchObject({ code: 3 });
    });

    it('keep a damaged list, and work beside it with an address', async () => {
      writeFileSync(at('clusters.json'), '{"clusters": [');
      const { code, output } = await remembering(['clusters', 'add', 'prod', login]);
      expect([code, output]).toEqual([2, expect.stringContaining(at('clusters.json'))]);
      expect(readFileSync(at('clusters.json'), 'utf8')).toBe('{"clusters": [');
      expect(await remembering(['apps', '--to', login])).toMatchObject({ code: 0 });
    });
  });

  it('say on standard error that they use the cluster of the project', async () => {
    const { stdout, output } = await run(['alerts'], project('shop', `cluster: ${login}\n`));
    expect(output.replace(stdout, '')).toBe(`Using the cluster of stellwerk.yaml: ${login}\n`);
    expect(stdout).toMatch(/^Alerts:/);
  });

  it('show the key of a link in JSON only when the text shows it', async () => {
    const sites = (...words: readonly string[]) => json(cluster.home, 'sites', ...words, '--to', login);
    const { key } = await sites('name', 'fra');
    expect(key).toMatch(/^\w{32,}$/);
    expect(JSON.stringify(await sites('list'))).not.toContain(key);
    await sites('off');
  });

  it('replace the key of a site, and unlink it', async () => {
    const sites = (...words: readonly string[]) => json(cluster.home, 'sites', ...words, '--to', cluster.entry.addr);
    const first = await sites('name', 'fra');
    const second = await sites('key', '--new');
    expect([second.keyCount, second.key === first.key]).toEqual([2, false]);
    expect(await sites('key', '--drop-old')).toMatchObject({ keyCount: 1 });
    expect(await sites('key')).toMatchObject({ key: second.key });
    expect(await sites('off')).toMatchObject({ name: null, keyCount: 0 });
  });

  it('add, list and remove certificates and secrets', async () => {
    const output = async (...words: readonly string[]) =>
      (await succeed(run([...words, '--to', cluster.entry.addr]))).stdout;
    for (const [name, text] of Object.entries(selfSigned('DNS:own.test'))) writeFileSync(at(name), text);
    await output('certificates', 'add', 'own.test', 'certificate', 'key');
    expect(await output('certificates', 'list')).toMatch(/^own\.test: own certificate until/);
    await output('certificates', 'remove', 'own.test');
    expect(await output('certificates', 'list')).not.toContain('own.test');
    writeFileSync(at('values.env'), 'FIRST=1\nSECOND=2\n');
    await output('secrets', 'import', 'blog', '--from', 'values.env');
    await output('secrets', 'remove', 'blog', 'FIRST');
    expect((await output('secrets', 'list', 'blog')).match(/FIRST|SECOND/g)).toEqual(['SECOND']);
  });

  it.each([
    ['names another cluster', () => `cluster: ${closedPort}\n`],
    ['has a mistake', () => 'clustre: web1\n'],
  ])('change the cluster of a host with an agent, even if the project %s', async (reason, manifest) => {
    const host = cluster.host(1);
    const inProject = ['env', `--chdir=${project('other', manifest())}`, `HOME=${cluster.home}`];
    const { code, output } = await host.exec([
      ...inProject,
      ...stellwerk,
      'alerts',
      'silence',
      'disk-full',
      '--reason',
      reason,
    ]);
    expect([code, output]).toEqual([0, expect.stringMatching(/^Using the agent of this host/)]);
    expect((await host.get<AlertsAnswer>('/v1/alerts')).silences).toMatchObject([{ reason }]);
  });

  it('say how to authenticate if the agent requires a token', async () => {
    const { code, output } = await cluster.run(['alerts'], { env: { HOME: at('nobody') } });
    expect([code, output]).toEqual([1, expect.stringContaining('(HTTP 401); name a token with --token-file')]);
  });

  it('explain that this host has no agent', async () => {
    const { code, output } = await run(['alerts']);
    expect([code, output]).toEqual([3, expect.stringContaining('this computer knows no cluster yet')]);
  });

  it('explain that the login works but the agent is stopped', async () => {
    await cluster.host(1).kill('agent', 'SIGTERM');
    onTestFinished(async () => {
      await cluster.host(1).start('agent');
      await cluster.leader();
      await cluster.until('a round of the scheduler', () => cluster.host(1).get('/v1/scheduler_input'));
    });
    for (const words of [['alerts'], ['sync', 'remove', '/apps/a']]) {
      const { code, output } = await run([...words, '--to', login]);
      expect([code, output]).toEqual([3, expect.stringContaining('The login works, but the agent does not answer')]);
    }
  });
});
