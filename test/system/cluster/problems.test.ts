import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import { Cluster, hostsObstacle } from '../../support/cluster/cluster.ts';
import { installSandboxes, putFile, quickAgent } from '../../support/cluster/sandboxes.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';

const container = (script: string): string =>
  `executable: /usr/bin/sh\narguments: ["-c", "${script}"]\nvolumes:\n  /usr: !Readonly /usr\n`;
const processes = 'main: { image: app, config: "/config/{{ config }}.yaml", instances: 2 }\n';
const render =
  'templates: { processes: processes.yaml.hbs }\ncommands:\n- !Lithos { sandbox: app, src: "{{ files.processes }}" }\n';
/** The role has another name than its sandbox, and the schedule lists no daemons. */
const scheduler = (config: string): string => `local nodes = require 'stellwerk/nodes'
return { scheduler = function(input)
  local schedule = { roles = { shop = { template = 'app' } }, nodes = {} }
  for _, host in ipairs(nodes.hosts(nodes.alive(input))) do
    schedule.nodes[host] = { roles = { shop = { config = '${config}' } } }
  end
  return { schedule = schedule, actions = {} }
end }
`;
/** The disk and memory usage of the test machine is irrelevant here. */
const ofHost = ['disk-full', 'memory-low'];

const reason = hostsObstacle();
const isSkipped = skipped(reason === null, 'problems of real nodes', reason ?? '');

describe.skipIf(isSkipped)('the list of problems of two hosts', () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = new Cluster(2);
    installSandboxes(cluster, {
      sandboxes: ['app'],
      agentOptions: quickAgent,
      image: {
        'config/good.yaml': container('sleep 100000'),
        'config/bad.yaml': container('echo no such table: users; exit 3'),
      },
    });
    for (const folder of ['scheduler/v1', 'templates/app'])
      mkdirSync(join(cluster.configDir, folder), { recursive: true });
    schedule('good');
    writeFileSync(join(cluster.configDir, 'templates/app/processes.yaml.hbs'), processes);
    writeFileSync(join(cluster.configDir, 'templates/app/app.render.yaml'), render);
    await cluster.switchOn();
  });
  afterAll(async () => {
    await cluster?.stop();
  });

  const schedule = (config: string): void =>
    putFile(join(cluster.configDir, 'scheduler/v1/main.lua'), scheduler(config));

  const problems = async (number = 1): Promise<readonly Problem[]> => {
    const { value: body } = await cluster.host(number).api.get('/v1/problems');
    return (body as { problems: Problem[] }).problems.filter(({ kind }) => !ofHost.includes(kind));
  };
  const running = async (): Promise<number> =>
    (await cluster.host(1).overview()).nodes.flatMap(({ containers }) =>
      containers.filter(({ phase }) => phase === 'running'),
    ).length;

  const status = () => cluster.host(1).run(['status', '--to', cluster.host(1).addr]);

  const step = story();

  step('is empty while everything runs', async () => {
    await cluster.untilPasses('four run', async () => expect(await running()).toBe(4));
    await cluster.untilPasses('no problems', async () => expect(await problems()).toEqual([]));
  });

  step('has containers that keep failing, with what they printed', async () => {
    schedule('bad');
    await cluster.untilPasses('both nodes have it', async () => {
      expect((await problems()).toSorted((a, b) => ((a.host ?? '') < (b.host ?? '') ? -1 : 1))).toMatchObject(
        ['n1', 'n2'].map((host) => ({
          kind: 'instance-failing',
          host,
          sandbox: 'app',
          role: 'shop',
          message: '2 of 2 instances of app/main keep failing: exit code 3',
          output: ['no such table: users'],
        })),
      );
    });
    const firstTimes = async (number: number) =>
      (await problems(number)).flatMap(({ kind, since }) => (kind === 'instance-failing' ? [since] : []));
    const since = await firstTimes(1);
    await sleep(7_000);
    // Every node reports the same time, that of the first failure.
    expect(await firstTimes(2)).toEqual(since);
    const told = await status();
    expect(told.stdout).toContain('n2: 2 of 2 instances of app/main keep failing: exit code 3');
    expect(told.stdout).toContain('| no such table: users');
    expect(told.code).toBe(1);
    expect(
      await cluster
        .host(1)
        .run([
          'verwalter',
          'status',
          '--url',
          `http://${cluster.host(1).addr}`,
          '--token-file',
          cluster.host(1).path('config/tokens'),
        ]),
    ).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('problem    2 of 2 instances of app/main keep failing'),
    });
  });

  step('is empty again after the fault has ended', async () => {
    schedule('good');
    await cluster.untilPasses('four run', async () => expect(await running()).toBe(4));
    await cluster.untilPasses('no problems', async () => expect(await problems()).toEqual([]));
  });

  step('says why a role cannot be rendered', async () => {
    const master = cluster.host(2).path('lithos/master.yaml');
    renameSync(master, `${master}.away`);
    schedule('other');
    await cluster.untilPasses('it is there', async () =>
      expect(await problems()).toContainEqual(
        expect.objectContaining({
          kind: 'render-failed',
          host: 'n2',
          role: 'shop',
          message: expect.stringContaining(`${master}: cannot be read`),
        }),
      ),
    );
    renameSync(`${master}.away`, master);
    schedule('good');
    await cluster.untilPasses('no problems', async () => expect(await problems()).toEqual([]));
  });

  step('says why there is no leader, and which node is gone', async () => {
    await cluster.host(2).switchOff();
    await cluster.untilPasses('no leader', async () =>
      expect(await problems()).toMatchObject([
        { kind: 'no-leader', severity: 'critical', host: null, message: 'No leader: 1 of 2 hosts seen, 2 needed' },
        { kind: 'node-gone', severity: 'critical', host: 'n2' },
      ]),
    );
    expect(await status()).toMatchObject({ code: 1, stdout: expect.stringContaining('leader     none') });
    await cluster.host(2).switchOn();
    await cluster.untilPasses('no problems', async () => expect(await problems()).toEqual([]));
  });
});
