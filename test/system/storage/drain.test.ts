import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished } from 'vitest';
import type { OperationsView, OperationView } from '../../../src/agent/operations/api.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { launch, noBrowser, openPage, results } from '../../web/browser.ts';
import { agree, finish, press } from '../app-page.ts';
import { patiently } from '../deploy/deployed-shop.ts';

const what = 'a drain as an operation';
const obstacle = clusterObstacle() ?? poolsObstacle();
const apps = ['shop', 'wiki'];
/** A run of the job holds the first move up, so the second one has not been requested yet. */
const manifest = `
processes:
  web: { memory: 32Mi, volumes: { /data: data }, update: { watch: 0s, drain: 0s } }
jobs:
  hold: { run: [/bin/sleep, "600"], at: "0 0 29 2 *", memory: 32Mi, stop-within: 1s, volumes: { /data: data } }
`;
const held = 'shop/web: the move waits for the end of hold.';

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, { timeout: 300_000 }, () => {
  let cluster: DeployCluster;
  /** The commands talk to it. It is neither drained nor killed. */
  let entry: AppHost;
  let notes = '';

  const start = (line: string) => cluster.exec([...stellwerk, ...line.split(' '), '--to', entry.addr]);
  async function run(line: string, code = 0): Promise<string> {
    const ended = await start(line);
    expect(ended.code, ended.output).toBe(code);
    return ended.output;
  }
  const operations = async () => (await entry.get<OperationsView>('/v1/operations')).operations;
  const newest = async () => entry.get<OperationView>(`/v1/operations/${(await operations())[0]?.id}`);
  const otherThan = (...hosts: readonly { readonly name: string }[]) =>
    cluster.hosts.find(({ name }) => !hosts.some((each) => each.name === name))!;

  /** Adds a line to each volume, and expects all earlier ones. */
  async function expectData(): Promise<void> {
    notes += 'line\n';
    for (const app of apps) {
      const words = ['exec', `${app}/web`, '--', 'sh', '-c', 'echo line >> /data/notes; cat /data/notes'];
      expect((await succeed(cluster.run(words, { to: [entry.addr] }))).stdout).toBe(notes);
    }
  }

  async function holdOn({ name }: AppHost): Promise<void> {
    for (const app of apps) await run(`volumes move ${app}/web ${name}`);
    await expectData();
    await run('jobs run shop/hold --detach');
  }

  async function heldDrain({ name }: AppHost, options = '') {
    const command = start(`hosts drain ${name}${options}`);
    await expect.poll(command.output, patiently).toContain(held);
    return { command };
  }

  async function expectContinued({ name }: AppHost): Promise<void> {
    await cluster.until('the next leader', async () => ![null, name].includes((await newest()).runsOn));
  }

  async function expectEmptied(host: AppHost): Promise<void> {
    await run('jobs cancel shop/hold');
    await expect.poll(async () => (await operations())[0]?.exit, patiently).not.toBeNull();
    expect(await run(`operations follow ${(await newest()).id}`)).toMatch(
      /shop\/web: its data moves.*wiki\/web: its data moves.*is empty/s,
    );
    expect([...(await host.running()).keys()].filter((name) => name.startsWith('app@'))).toEqual([]);
    await expectData();
    await run(`hosts undrain ${host.name}`);
  }

  beforeAll(async () => {
    cluster = new DeployCluster(3);
    await cluster.start({ pool: {} });
    for (const app of apps) await succeed(cluster.run(['deploy'], { cwd: cluster.sample(app, { manifest }) }));
  }, 300_000);
  afterAll(() => cluster?.stop());

  const step = story();

  step('empties the leader after its agent and the command were killed', async () => {
    const leader = await cluster.leader();
    entry = otherThan(leader);
    await holdOn(leader);
    (await heldDrain(leader)).command.child.kill('SIGKILL');
    expect(await run('operations')).toMatch(/hosts drain web\d .* running: Moving shop\/web/);
    await leader.kill('agent');
    await expectContinued(leader);
    await leader.start('agent');
    await expectEmptied(leader);
  });

  step('outlasts Ctrl-C, and is followed again, replaced, cancelled and ended by undrain', async () => {
    const host = otherThan(entry);
    await holdOn(host);
    const { command: first } = await heldDrain(host, ' --reason kernel');
    const { id } = await newest();
    first.child.kill('SIGINT');
    expect((await first).stderr).toContain(`stellwerk operations follow ${id}`);
    const { command: second } = await heldDrain(host);
    expect((await newest()).id).toBe(id);
    const { command: third } = await heldDrain(host, ' --deadline 10m');
    expect(await second).toMatchObject({ code: 1, stderr: expect.stringContaining('cancelled by') });
    expect(await run(`operations cancel ${(await newest()).id}`)).toContain('The move of shop/web continues');
    expect([(await third).code, await entry.get('/v1/drained')]).toEqual([1, { [host.name]: 'kernel' }]);
    const { command: fourth } = await heldDrain(host);
    await run(`hosts undrain ${host.name}`);
    expect(await fourth).toMatchObject({ code: 1, stderr: expect.stringContaining('is no longer drained') });
    await run(`volumes move shop/web ${host.name}`);
    await run('jobs cancel shop/hold');
    expect((await cluster.app('wiki')).storage?.[0]).toMatchObject({ host: host.name, moving: null });
  });

  step.skipIf(noBrowser('a drain in the browser'))('outlasts its page, and another page follows it', async () => {
    const [host, browser] = [otherThan(entry), await launch()];
    onTestFinished(() => browser.close());
    await holdOn(host);
    async function drainPage(button: string, width: number) {
      const { page } = await openPage(browser, `http://${entry.addr}/hosts#token=${cluster.token}`);
      await press(
        page.getByRole('region', { name: 'Hosts' }).getByRole('row', { name: new RegExp(`^${host.name}`) }),
        button,
      );
      await page.setViewportSize({ width, height: 800 });
      await agree(page, 'Drain');
      await expect.poll(() => page.getByRole('dialog').innerText(), patiently).toContain(held);
      if (process.env.PAGE_SHOTS) await page.screenshot({ path: join(results, `drain-${width}.png`) });
      return page;
    }
    await (await drainPage('Drain', 1280)).close();
    const { id } = await newest();
    const page = await drainPage('Drain again', 390);
    expect((await newest()).id).toBe(id);
    await expectEmptied(host);
    expect(await finish(page)).toContain(`${host.name} is empty`);
  });

  step('empties a host after the command was killed and the leader was switched off', async () => {
    const leader = await cluster.leader();
    entry = otherThan(leader);
    const host = otherThan(leader, entry);
    await holdOn(host);
    (await heldDrain(host)).command.child.kill('SIGKILL');
    await leader.switchOff();
    await expectContinued(leader);
    await expectEmptied(host);
  });
});
