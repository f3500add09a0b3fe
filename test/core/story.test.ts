// One story on three installed hosts, with the commands of the manual. It begins with the package of the last release.
import { afterAll, afterEach, beforeAll, describe, expect } from 'vitest';
import type { AppView } from '../../src/apps/model/api.ts';
import { ungrouped } from '../../src/apps/model/ungrouped-problems.ts';
import { faultsOf } from '../../src/cli/install/health.ts';
import { type ClusterStatus, jsonIn } from '../../src/cli/install/status.ts';
import type { BackupsView } from '../../src/features/backups/model/api.ts';
import type { IngressView } from '../../src/features/ingress/api.ts';
import { cannotBoot } from '../packages/booted.ts';
import { debianPackage, ownVersion } from '../packages/place.ts';
import { postgresVersion } from '../soak/apps/project.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { story } from '../support/story.ts';
import { untilPasses } from '../support/until.ts';
import { buildReleasedPackage, commitObstacle, lastRelease } from '../system/upgrade/released.ts';
import { floatingIp, hostNames, limitMs, StoryHosts } from './story-hosts.ts';
import { StoryShop, volume } from './story-shop.ts';

type Status = Omit<ClusterStatus, 'apps'> & { readonly apps: readonly AppView[] };

const obstacle =
  cannotBoot() ??
  missingPrograms('busybox', 'keepalived') ??
  (postgresVersion() === null ? 'PostgreSQL is missing (apt-get install postgresql)' : commitObstacle());
const isSkipped = skipped(obstacle === null, 'the story on three installed hosts', obstacle ?? '');

describe.skipIf(isSkipped)(`three hosts that begin with version ${lastRelease}`, { timeout: 2 * limitMs }, () => {
  const step = story();
  const hosts = new StoryHosts();
  const shop = new StoryShop(hosts);
  const logins = hostNames.map((name) => `root@${name}`).join(' ');
  /** Paths on the laptop. */
  const packages = { released: '', current: '' };
  let backup: { readonly id: string; readonly orders: readonly number[] };
  let firstUpgraded: string;
  let lost: string;

  const eventually = <T>(what: string, check: () => Promise<T>): Promise<T> =>
    untilPasses(check, { what, limitMs, spares: true, intervalMs: 500 });
  /** The command line for the first living host. */
  const line = (words: string, host = hosts.living[0]): string => `stellwerk ${words} --to ssh://deploy@${host}`;
  const anna = (words: string): Promise<string> => hosts.must('anna', line(words));
  const sql = (statement: string): Promise<string> =>
    hosts.must('anna', `${line('db console shop/db')} -- -c '${statement}'`);

  /** Ignores the exit code, which also tells of problems. */
  async function read<T>(words: string, host?: string): Promise<T> {
    const { output } = await hosts.run('anna', line(`${words} --json`, host));
    return (jsonIn(output) ?? expect.unreachable(`${words}: ${output}`)) as T;
  }

  const status = (host?: string): Promise<Status> => read('status', host);
  const shopIn = ({ apps }: Status): AppView => apps.find(({ name }) => name === 'shop') ?? expect.unreachable();
  const hostsOf = (app: AppView, process: string): readonly string[] =>
    app.processes
      .flatMap(({ name, instances }) => (name === process ? instances : []))
      .flatMap(({ state, host }) => (state === 'ready' ? host : []));

  /** Warnings do not count, because a busy machine or its disk can cause them. */
  const untilHealthy = (): Promise<void> =>
    eventually('a cluster without errors', async () => {
      for (const host of hosts.living)
        expect(faultsOf(host, await status(host)).filter(({ isWarning }) => !isWarning)).toEqual([]);
    });

  const untilOneHolder = (): Promise<string> =>
    eventually('one host with the floating address', async () => {
      const holders = await hosts.addressHolders();
      expect(holders).toHaveLength(1);
      return holders[0] ?? '';
    });

  const untilProtected = (): Promise<void> =>
    eventually('a receiver with all commits', async () =>
      expect(shopIn(await status()).storage?.[0]?.durability?.state).toBe('synchronous'),
    );

  /** The containers of all hosts, including their routers. */
  async function containers(): Promise<readonly string[]> {
    const ofHost = async (host: string) =>
      (await hosts.tree(host)).containers.map(
        (each) => `${host} ${each.name} ${each.phase} ${each.pid} ${each.startTime}`,
      );
    return (await Promise.all(hosts.living.map(ofHost))).flat().sort();
  }

  /** The instances of an earlier release end after the command that has replaced them. */
  const untilSettled = (): Promise<readonly string[]> =>
    eventually('only the wanted containers', async () => {
      const all = await containers();
      expect(all.filter((each) => !each.includes(' running '))).toEqual([]);
      expect(all.filter((each) => each.includes(' app@shop/'))).toHaveLength(4);
      return all;
    });

  async function upgrade(targets: string, page: string): Promise<string> {
    await untilHealthy();
    const before = await untilSettled();
    let output = '';
    await shop.underRequests(page, async () => {
      const options = `--package ${packages.current} --watch 3s --deadline 5min`;
      output = await hosts.must('anna', `stellwerk hosts upgrade ${options} ${targets}`);
    });
    expect(await containers()).toEqual(before);
    return output;
  }

  async function expectVersions(upgraded: readonly string[]): Promise<void> {
    for (const host of hostNames) {
      const version = upgraded.includes(host) ? ownVersion : lastRelease;
      expect([(await status(host)).version, (await hosts.tree(host)).version], host).toEqual([version, version]);
    }
  }

  async function deployBlog(page: string): Promise<void> {
    await hosts.must('bea', `mkdir -p blog; cd blog; printf ${page} > index.html; ${line('deploy')}`);
    const ask = `curl -sSf --header 'Host: blog.apps.test' http://${floatingIp}/`;
    // The former workers of a router may still answer after the command.
    await eventually(`the blog with ${page}`, async () => expect(await hosts.must('bea', ask)).toBe(page));
  }

  beforeAll(async () => {
    const released = await buildReleasedPackage();
    await hosts.start();
    packages.released = await hosts.installCommand(released, lastRelease, ['anna', 'bea']);
    await shop.create(postgresVersion() ?? '');
  }, 2 * limitMs);
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') process.stdout.write(await hosts.journals());
  });
  afterAll(() => hosts.stop());

  step('form a cluster', async () => {
    await hosts.must('anna', `stellwerk setup --domain apps.test --acme off --package ${packages.released} ${logins}`);
    await untilHealthy();
    await expectVersions([]);
  });

  step('get an app with a synchronous database, a floating address, a second person and a backup', async () => {
    await shop.deploy('v1', 'web1', 'synchronous');
    await sql('CREATE TABLE orders (id integer PRIMARY KEY)');
    await anna(`ingress address ${floatingIp}`);
    await untilOneHolder();
    for (let count = 0; count < 3; count++) await shop.order();
    await shop.expectOrders();
    await anna('users add bea bea.pub --apps blog');
    await deployBlog('first');
    await anna('backups setup sftp:restic@laptop:/home/restic/backups --ssh-key .ssh/backup');
    // The test restore follows the first backups. Its container must not come and go during the upgrade.
    const id = await eventually('the first backups and their test restore', async () => {
      const { tasks } = await read<BackupsView>('backups status');
      return (tasks.verify?.last && tasks[volume]?.last?.id) ?? expect.unreachable(JSON.stringify(tasks));
    });
    backup = { id, orders: shop.orders };
  });

  step('restart no container and fail no request while one is upgraded', async () => {
    packages.current = await hosts.installCommand(debianPackage(), ownVersion, ['anna']);
    const { leader } = await status();
    firstUpgraded = hostNames.find((name) => name !== leader) ?? '';
    await upgrade(`root@${firstUpgraded}`, 'v1');
    await expectVersions([firstUpgraded]);
  });

  step('refuse a deployment on mixed versions, and name the hosts to upgrade', async () => {
    const others = hostNames.filter((name) => name !== firstUpgraded).map((name) => `root@${name}`);
    for (const host of hostNames)
      expect(await hosts.run('anna', `cd shop; ${line('deploy', host)}`), host).toEqual({
        code: 1,
        output: expect.stringContaining(`stellwerk hosts upgrade ${others.join(' ')}\n`),
      });
  });

  step('restart no container and fail no request while the others are upgraded', async () => {
    expect(await upgrade(logins, 'v1')).toContain(`All hosts have version ${ownVersion}.`);
    await expectVersions(hostNames);
  });

  step('not go back after the conversion, and tell the released command to upgrade', async () => {
    const back = await hosts.run(
      'anna',
      `stellwerk hosts upgrade --downgrade --package ${packages.released} ${logins}`,
    );
    expect(back).toEqual({ code: 1, output: expect.stringContaining(`cannot go back to ${lastRelease}`) });
    const old = await hosts.run('bea', `cd blog; printf new > index.html; ${line('deploy')}`);
    expect(old).toEqual({ code: 1, output: expect.stringContaining('This command is older than the cluster') });
    await hosts.installCommand(debianPackage(), ownVersion, ['bea']);
    // From here on, the database has the default.
    await shop.deploy('v2', 'web1');
  });

  step('fail no request during a deployment, which leaves the database running', async () => {
    const database = async () => (await untilSettled()).filter((each) => each.includes(' app@shop/db-'));
    const before = await database();
    expect(before).toHaveLength(1);
    await shop.underRequests('v3', async () => {
      await shop.deploy('v3', 'web1');
      expect(await database()).toEqual(before);
    });
    for (const ip of shop.ips) expect(await shop.ask(ip)).toBe('v3');
  });

  step('let the second person deploy her app, and refuse her everything else', async () => {
    await deployBlog('second');
    await hosts.must('bea', line('status --app-only blog'));
    const expectRefused = async (script: string, reason: string): Promise<void> => {
      const { code, output } = await hosts.run('bea', script);
      expect(output, script).toContain(reason);
      expect(code, script).not.toBe(0);
    };
    for (const script of [
      `mkdir shop; cd shop; echo bea > index.html; ${line('deploy')}`,
      `${line('exec shop/web')} -- true`,
      ...['apps stop shop', 'logs shop', 'db url shop/db'].map((words) => line(words)),
    ])
      await expectRefused(script, 'you may act on blog only');
    for (const words of ['users change bea --admin', `ingress address --remove ${floatingIp}`, 'hosts drain web2'])
      await expectRefused(line(words), 'needs an administrator');
    for (const ip of shop.ips) expect(await shop.ask(ip)).toBe('v3');
  });

  step('move the address and the database of a host that loses power, and report that host', async () => {
    // The worst case: the host has both the address and the database.
    do {
      lost = await untilOneHolder();
      if (!hostsOf(shopIn(await status()), 'db').includes(lost)) await anna(`volumes move ${volume} ${lost}`);
      await untilHealthy();
      await untilProtected();
      await shop.order();
    } while ((await untilOneHolder()) !== lost);
    await hosts.cutPower(lost);

    await untilOneHolder();
    await eventually('a status that names the lost host', async () => {
      const now = await status();
      expect(hosts.living).toContain(now.leader);
      expect(now.nodes.flatMap(({ hostname, liveness }) => (liveness === 'alive' ? hostname : [])).sort()).toEqual(
        hosts.living,
      );
      const problems = ungrouped(now.problems);
      expect(problems).toContainEqual(expect.objectContaining({ kind: 'node-gone', host: lost }));
      expect(shopIn(now).storage?.[0]?.recovered).toMatchObject({ from: lost, whole: true });
      expect(hostsOf(shopIn(now), 'db')).toHaveLength(1);
      const { routers } = await read<IngressView>('ingress');
      expect(routers.flatMap(({ hostname, holds }) => (holds?.includes(floatingIp) ? hostname : []))).toEqual(
        await hosts.addressHolders(),
      );
    });
    for (const ip of shop.ips) expect(await shop.ask(ip)).toBe('v3');
  });

  step('have all acknowledged orders, also after the removal of that host', async () => {
    await shop.expectOrders();
    await anna(`hosts remove ${lost}`);
    await untilHealthy();
    await untilSettled();
    await shop.order();
    await shop.expectOrders();
  });

  step('bring deleted rows back from the backup of the released version', async () => {
    await sql('DELETE FROM orders');
    shop.orders = [];
    await shop.expectOrders();
    await anna(`backups restore --yes ${volume} --backup ${backup.id}`);
    await untilHealthy();
    shop.orders = backup.orders;
    await shop.order();
    await shop.expectOrders();
  });
});
