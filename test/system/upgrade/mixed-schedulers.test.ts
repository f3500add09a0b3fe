import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { Cluster } from '../../support/cluster/cluster.ts';
import { clusterObstacle } from '../../support/cluster/deploy-cluster.ts';
import { installSandboxes, putFile, quickAgent } from '../../support/cluster/sandboxes.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { current, expectVersions, letLead } from './mixed-cluster.ts';
import { buildReleased, lastRelease, releasedObstacle } from './released.ts';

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

const obstacle = clusterObstacle() ?? releasedObstacle();
const isSkipped = skipped(obstacle === null, 'own schedulers on mixed versions', obstacle ?? '');

describe.skipIf(isSkipped)(`new hosts and those of ${lastRelease} with their own scheduler`, () => {
  const step = story();
  let released: string;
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
    released = await buildReleased();
    cluster = new Cluster(3);
    const agentOptions = [...quickAgent, '--never-leader'];
    installSandboxes(cluster, { sandboxes: ['app'], agentOptions, image: { 'config/sleep.yaml': sleeper } });
    cluster.host(1).agentOptions = quickAgent;
    putFile(join(cluster.configDir, 'scheduler/v1/main.lua'), scheduler(1));
    putFile(join(cluster.configDir, 'templates/app/processes.yaml.hbs'), processes);
    putFile(join(cluster.configDir, 'templates/app/app.render.yaml'), render);
    for (const host of cluster.hosts) await host.installVersion(host.number === 1 ? current : released);
    await cluster.switchOn();
  }, 1_200_000);
  afterAll(() => cluster?.stop());

  step('run one schedule and answer for each other under the only new host', async () => {
    await expectVersions(cluster, current, released, released);
    await runOnEach(1);
    expect((await cluster.leader()).number).toBe(1);
  });

  step('go on under the only host of the released version', async () => {
    await cluster.host(2).installVersion(current);
    await letLead(cluster, cluster.host(3));
    await expectVersions(cluster, current, current, released);
    await runOnEach(2);
  });
});
