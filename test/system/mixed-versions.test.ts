import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { EventsAnswer } from '../../src/agent/events/api.ts';
import type { EncryptionView } from '../../src/cluster/views.ts';
import { packageRoot } from '../../src/native/load.ts';
import type { Installation } from '../support/cluster/app-host.ts';
import { Cluster } from '../support/cluster/cluster.ts';
import { clusterObstacle, DeployCluster } from '../support/cluster/deploy-cluster.ts';
import type { Host } from '../support/cluster/host.ts';
import { installSandboxes, putFile, quickAgent } from '../support/cluster/sandboxes.ts';
import { succeed } from '../support/running.ts';
import { skipped } from '../support/skipped.ts';
import { buildReleased, releasedObstacle } from './released.ts';

const obstacle = clusterObstacle() ?? releasedObstacle();
const current = packageRoot();
let released: string;

/** Restarts agents so that only this host may lead, and waits until it does. */
async function letLead(cluster: Cluster, leader: Host): Promise<void> {
  await Promise.all(
    cluster.hosts.map(async (host) => {
      const usual = host.agentOptions.filter((word) => word !== '--never-leader');
      const wanted = host === leader ? usual : [...usual, '--never-leader'];
      const differs = wanted.length !== host.agentOptions.length;
      host.agentOptions = wanted;
      if (differs) await host.restartAgent();
    }),
  );
  expect((await cluster.leader()).name).toBe(leader.name);
}

/** For each host, whether its agent and its tree run the released version. */
async function expectReleased(cluster: Cluster, ...expected: readonly boolean[]): Promise<void> {
  const versionOf = (checkout: string): string =>
    JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')).version;
  for (const [index, host] of cluster.hosts.entries()) {
    const version = versionOf(expected[index] ? released : current);
    expect([await host.get('/v1/status'), await host.tree.status()], host.name).toMatchObject([
      { version },
      { version },
    ]);
  }
}

describe.skipIf(skipped(obstacle === null, 'mixed versions', obstacle ?? ''))('hosts of two versions', () => {
  beforeAll(async () => {
    released = await buildReleased();
  }, 1_200_000);

  // Each test continues where the one before has ended.
  describe('with an app that the released version has deployed', () => {
    const url = 'http://shop.apps.test/';
    const manifest = `tls: off
secrets: [KEY]
processes:
  web: { instances: 3, memory: 32Mi, check: /health, environ: { NEEDS: DB }, update: { watch: 0s, drain: 2s } }
  db: { run: [/bin/server], memory: 32Mi, volumes: { /data: data }, update: { watch: 0s } }
`;
    let cluster: DeployCluster;
    /** The lines that the volume must have. */
    const written: string[] = [];

    /** Runs the command of a version in the folder of the project. */
    async function run(checkout: string, host: number, [verb = '', ...words]: readonly string[], input = '') {
      const program = [process.execPath, join(checkout, 'bin/stellwerk.js'), verb, '--to', cluster.host(host).addr];
      return (await succeed(cluster.exec([...program, ...words], { cwd: join(cluster.home, 'shop'), input }))).stdout;
    }

    async function expectServed(version: string): Promise<void> {
      for (const host of cluster.hosts) {
        // A POST never uses a kept connection, which might still lead to an old instance.
        expect(await host.http(url, { method: 'POST' })).toMatchObject({ status: 200, body: version });
        expect((await host.http(`${url}environ`, { method: 'POST' })).body).toContain('KEY=sealed by the release\n');
      }
    }

    /** Adds a line to the volume, and expects all earlier lines. */
    async function expectData(checkout: string, host: number): Promise<void> {
      written.push(`line ${written.length}\n`);
      const append = ['exec', 'shop/db', 'sh', '-c', 'cat >> /data/log; cat /data/log'];
      expect(await run(checkout, host, append, written.at(-1))).toBe(written.join(''));
    }

    /** Expects that each instance of web on the host reaches db by its name. */
    async function expectName(host: Host): Promise<void> {
      const { containers } = await host.tree.status();
      const own = containers.filter(({ process }) => process.startsWith('web-'));
      expect(own).not.toEqual([]);
      for (const { pid } of own) {
        const words = ['nsenter', '-t', `${pid}`, '-n', '-m', '-r', '/bin/wget', '-qO-', 'http://db:8080/'];
        expect((await succeed(host.exec(words))).stdout).toBe('v1');
      }
    }

    function settled(): Promise<unknown> {
      return cluster.until('the end of the old instances', async () => {
        const { processes } = await cluster.app('shop');
        const running = await Promise.all(cluster.hosts.map((host) => host.tree.status()));
        // Three web, one db and three nginx.
        const count = running.flatMap(({ containers }) => containers).length;
        return count === 7 && processes.every(({ ready, wanted }) => ready === wanted);
      });
    }

    /** Expects that meanwhile no container restarts and no request fails. */
    async function undisturbed(work: () => Promise<void>): Promise<void> {
      const containers = () => Promise.all(cluster.hosts.map((host) => host.running()));
      await settled();
      const before = await containers();
      const load = cluster.load(url, 30);
      try {
        await work();
        await cluster.untilPasses('a new schedule on all hosts', rendered(Date.now()));
      } finally {
        await load.stop();
      }
      expect(await containers()).toEqual(before);
      expect(load.report.sent).toBeGreaterThan(0);
      expect(load.report.failures).toEqual([]);
    }

    const rendered = (afterMs: number) => async () => {
      const { schedule, nodes } = await (await cluster.leader()).overview();
      expect(schedule?.timestamp).toBeGreaterThan(afterMs);
      expect(nodes.map(({ renderedHash }) => renderedHash)).toEqual(cluster.hosts.map(() => schedule?.hash));
    };

    async function deployAndRollBack(checkout: string, host: number, version: string): Promise<void> {
      cluster.sample('shop', { version });
      await run(checkout, host, ['deploy']);
      await expectServed(version);
      await run(checkout, host, ['rollback', 'shop', 'r1']);
      await expectServed('v1');
      await expectData(checkout, host);
    }

    beforeAll(async () => {
      // The files of the hosts come from the released version too.
      const file = ['apps', 'deploy']
        .map((part) => join(released, 'src', part, 'setup/host-files.ts'))
        .find(existsSync);
      const { writeHostFiles }: Pick<Installation, 'writeHostFiles'> = await import(file ?? 'host-files.ts');
      cluster = new DeployCluster(3);
      for (const host of cluster.hosts) await host.installVersion(released);
      for (const number of [1, 2]) cluster.host(number).agentOptions = ['--never-leader'];
      // Instances move away from an agent that is down for 6 s, which a restart can take on a busy machine. This allows 18 s.
      await cluster.start({ writeHostFiles, agent: { network: 'wan' } });
      cluster.sample('shop', { manifest });
      await run(released, 1, ['secret', 'KEY'], 'sealed by the release');
      await run(released, 1, ['deploy']);
      await expectReleased(cluster, true, true, true);
      await expectServed('v1');
      await expectData(released, 1);
    }, 400_000);
    afterAll(() => cluster?.stop());

    it('restart no container and lose no request when the first is upgraded', async () => {
      await undisturbed(() => cluster.host(1).installVersion(current));
      await expectReleased(cluster, false, true, true);
      await expectName(cluster.host(1));
    });

    it('deploy and roll back with the new command under a leader of the released version', async () => {
      await deployAndRollBack(current, 1, 'v2');
    });

    it('record these in the timeline, and search the logs of the released version', async () => {
      const { events, notes } = await cluster.host(1).get<EventsAnswer>('/v1/events?kind=deploy,rollback');
      expect(events.map(({ text }) => text)).toEqual([
        'Deployment of r1',
        'Deployment of r2',
        'Rollback from r2 to r1',
      ]);
      expect(notes).toEqual([expect.stringMatching(/older version .*web[23], web[23]/)]);
      await expect
        .poll(() => run(current, 1, ['events', '--kind', 'deploy']), { timeout: 60_000 })
        .toContain('image: /settings changed');
      await cluster.host(3).http(`${url}?id=wanted`);
      for (const { addr } of [cluster.host(1), cluster.host(3)]) {
        const { stdout, stderr } = await succeed(cluster.run(['logs', 'shop', '--grep', 'GET want'], { to: [addr] }));
        expect(stdout).toMatch(/^web\d web\.\d+: GET wanted\n$/);
        expect(stderr).toContain('it runs an older version');
      }
    });

    it('restart no container and lose no request when the second is upgraded and takes the lead', async () => {
      await undisturbed(async () => {
        await cluster.host(2).installVersion(current);
        await letLead(cluster, cluster.host(2));
      });
      await expectReleased(cluster, false, false, true);
      for (const number of [1, 2]) await expectName(cluster.host(number));
    });

    it('deploy and roll back with the released command and host under a new leader', async () => {
      await deployAndRollBack(released, 3, 'v3');
    });

    it('restart no container and lose no request when the last is upgraded', async () => {
      await undisturbed(() => cluster.host(3).installVersion(current));
      await expectReleased(cluster, false, false, false);
      for (const host of cluster.hosts) await expectName(host);
    });

    it('deploy after the upgrade, and roll back to the first release with its secret and its data', async () => {
      await deployAndRollBack(current, 3, 'v4');
      const releases = async () =>
        (await cluster.host(3).get<EventsAnswer>('/v1/events?kind=deploy,rollback')).events.map((each) => each.release);
      await expect.poll(releases, { timeout: 60_000 }).toEqual([1, 2, 1, 3, 1, 4, 1]);
    });
  });

  describe('with their own scheduler and template', () => {
    const sleeper = 'executable: /usr/bin/sleep\narguments: ["100000"]\nvolumes:\n  /usr: !Readonly /usr\n';
    const processes = `sleep: { image: app, config: /config/sleep.yaml, instances: {{#if removed}}0{{else}}{{instances}}{{/if}} }\n`;
    const render =
      'templates: { processes: processes.yaml.hbs }\ncommands:\n- !Lithos { sandbox: app, src: "{{ files.processes }}" }\n';
    const scheduler = (instances: number): string => `local nodes = require 'stellwerk/nodes'
return { strict = true, scheduler = function(input)
  local schedule = { roles = { app = { template = 'app' } }, nodes = {} }
  for _, host in ipairs(nodes.hosts(nodes.alive(input))) do
    schedule.nodes[host] = { roles = { app = { instances = ${instances} } } }
  end
  return { schedule = schedule }
end }
`;
    let cluster: Cluster;

    /** Waits until each host reports this many running instances for every host. */
    async function runOnEach(instances: number): Promise<void> {
      putFile(join(cluster.configDir, 'scheduler/v1/main.lua'), scheduler(instances));
      await cluster.untilPasses(`${instances} on each`, async () => {
        for (const host of cluster.hosts) {
          const running = (await host.overview()).nodes.map(({ hostname, reachable, containers }) => [
            hostname,
            reachable,
            containers.filter(({ phase }) => phase === 'running').length,
          ]);
          expect(running.sort()).toEqual(cluster.hosts.map(({ name }) => [name, true, instances]));
        }
      });
    }

    beforeAll(async () => {
      cluster = new Cluster(3);
      const agentOptions = [...quickAgent, '--never-leader'];
      installSandboxes(cluster, { sandboxes: ['app'], agentOptions, image: { 'config/sleep.yaml': sleeper } });
      cluster.host(1).agentOptions = quickAgent;
      putFile(join(cluster.configDir, 'scheduler/v1/main.lua'), scheduler(1));
      putFile(join(cluster.configDir, 'templates/app/processes.yaml.hbs'), processes);
      putFile(join(cluster.configDir, 'templates/app/app.render.yaml'), render);
      for (const host of cluster.hosts) await host.installVersion(host.number === 1 ? current : released);
      await cluster.switchOn();
    });
    afterAll(() => cluster?.stop());

    // With the tests above, each version leads both as the majority and as the minority.
    it('run one schedule and answer for each other under the only new host', async () => {
      await expectReleased(cluster, false, true, true);
      await runOnEach(1);
      expect((await cluster.leader()).number).toBe(1);
    });

    it('go on under the only host of the released version', async () => {
      await cluster.host(2).installVersion(current);
      await letLead(cluster, cluster.host(3));
      await expectReleased(cluster, false, false, true);
      await runOnEach(2);
    });

    /** For each host of the new version, the hosts to which it sends gossip in clear text. */
    const expectClearText = (...expected: readonly (readonly string[])[]) =>
      cluster.untilPasses('the receivers of clear text', async () => {
        for (const [index, names] of expected.entries()) {
          const { gossip } = await cluster.host(index + 1).get<{ gossip: EncryptionView }>('/status');
          expect(gossip.unencrypted.map(({ hostname }) => hostname)).toEqual(names);
        }
      });

    it('send gossip in clear text to the released version only, also after a downgrade', async () => {
      await expectClearText(['n3'], ['n3']);
      await cluster.host(3).installVersion(current);
      await expectClearText([], [], []);
      await cluster.host(3).installVersion(released);
      await expectClearText(['n3'], ['n3']);
      await runOnEach(1);
    });
  });
});
