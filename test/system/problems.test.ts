import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Problem } from '../../src/agent/problems/problem.ts';
import { packageRoot } from '../../src/native/load.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { putFile, type WholeNodes, wholeNodes } from './whole-nodes.ts';

const patience = 120_000;
const prefix = 'prob';
const program = join(packageRoot(), 'bin', 'stellwerk.js');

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

const reason = process.getuid?.() === 0 ? missingPrograms('ip', 'nsenter', 'curl') : 'needs root';
const isSkipped = skipped(reason === null, 'problems of real nodes', reason ?? '');

describe.skipIf(isSkipped)('the list of problems of two nodes', () => {
  let nodes: WholeNodes;

  beforeAll(async () => {
    nodes = wholeNodes({
      count: 2,
      prefix,
      sandboxes: ['app'],
      agentOptions: ['--interval', '1000', '--round-interval', '1 s'],
      image(root) {
        writeFileSync(join(root, 'config/good.yaml'), container('sleep 100000'));
        writeFileSync(join(root, 'config/bad.yaml'), container('echo no such table: users; exit 3'));
      },
    });
    for (const folder of ['scheduler/v1', 'templates/app'])
      mkdirSync(join(nodes.configDir, folder), { recursive: true });
    schedule('good');
    writeFileSync(join(nodes.configDir, 'templates/app/processes.yaml.hbs'), processes);
    writeFileSync(join(nodes.configDir, 'templates/app/app.render.yaml'), render);
    await Promise.all([nodes.boot(1), nodes.boot(2)]);
  }, patience);
  afterAll(async () => {
    await nodes?.stop();
  }, patience);

  const schedule = (config: string): void => putFile(join(nodes.configDir, 'scheduler/v1/main.lua'), scheduler(config));

  const problems = async (number = 1): Promise<readonly Problem[]> => {
    const { body } = await nodes.get(number, '/v1/problems');
    return (body as { problems: Problem[] }).problems.filter(({ kind }) => !ofHost.includes(kind));
  };
  const running = async (): Promise<number> =>
    (await nodes.overview(1)).nodes.flatMap(({ containers }) => containers.filter(({ phase }) => phase === 'running'))
      .length;

  const until = async (what: string, probe: () => Promise<void>, limitMs = patience): Promise<void> => {
    for (const end = Date.now() + limitMs; ; await sleep(250)) {
      try {
        return await probe();
      } catch (error) {
        if (Date.now() > end) throw new Error(`${what}: ${(error as Error).message}`);
      }
    }
  };

  /** Runs a command on the first node. */
  const command = (...words: string[]) => {
    const { status, stdout, stderr } = spawnSync(
      'nsenter',
      [`--net=/run/netns/${prefix}-1`, process.execPath, program, ...words, '--token-file', join(nodes.dir, 'token')],
      { encoding: 'utf8' },
    );
    return { status, stdout, stderr };
  };
  const status = () => command('status', '--to', '10.78.1.1:8379');

  it('is empty while everything runs', { timeout: 2 * patience }, async () => {
    await until('four run', async () => expect(await running()).toBe(4));
    await until('no problems', async () => expect(await problems()).toEqual([]));
  });

  it('has containers that keep failing, with what they printed', { timeout: 2 * patience }, async () => {
    schedule('bad');
    await until('both nodes have it', async () => {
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
    const told = status();
    expect(told.stdout).toContain('n2: 2 of 2 instances of app/main keep failing: exit code 3');
    expect(told.stdout).toContain('| no such table: users');
    expect(told.status).toBe(1);
    expect(command('verwalter', 'status', '--url', 'http://10.78.1.1:8379')).toMatchObject({
      status: 1,
      stdout: expect.stringContaining('problem    2 of 2 instances of app/main keep failing'),
    });
  });

  it('is empty again seconds after the fault has ended', { timeout: 2 * patience }, async () => {
    schedule('good');
    await until('four run', async () => expect(await running()).toBe(4));
    await until('no problems', async () => expect(await problems()).toEqual([]), 15_000);
  });

  it('says why a role cannot be rendered', { timeout: 2 * patience }, async () => {
    const master = join(nodes.dir, 'n2/lithos/master.yaml');
    renameSync(master, `${master}.away`);
    schedule('other');
    await until('it is there', async () =>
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
    await until('no problems', async () => expect(await problems()).toEqual([]));
  });

  it('says why there is no leader, and which node is gone', { timeout: 2 * patience }, async () => {
    await nodes.cutPower(2);
    await until('no leader', async () =>
      expect(await problems()).toMatchObject([
        { kind: 'no-leader', severity: 'critical', host: null, message: 'No leader: 1 of 2 nodes seen, 2 needed' },
        { kind: 'node-gone', severity: 'critical', host: 'n2' },
      ]),
    );
    expect(status()).toMatchObject({ status: 1, stdout: expect.stringContaining('leader     none') });
    await nodes.boot(2);
    await until('no problems', async () => expect(await problems()).toEqual([]));
  });
});
