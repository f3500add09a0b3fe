import { execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { AppView } from '../../../src/apps/model/api.ts';
import { appsStateOf } from '../../../src/apps/model/state.ts';
import { mountPool, poolFileOf } from '../../../src/apps/storage/pool/pool.ts';
import type { AppHost } from '../../support/cluster/app-host.ts';
import { clusterObstacle, DeployCluster } from '../../support/cluster/deploy-cluster.ts';
import { stellwerk } from '../../support/cluster/host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { succeed } from '../../support/running.ts';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { patiently, rarely } from '../deploy/deployed-shop.ts';

const what = 'the one writer of a volume';
const obstacle = clusterObstacle() ?? poolsObstacle();
const processes = ['web', 'files'];
const manifest = `
processes:
  web: { memory: 32Mi, volumes: { /data: data }, update: { watch: 0s, drain: 0s } }
  files: { run: [/bin/sleep, "3600"], memory: 32Mi, stop-within: 1s, volumes: { /data: files }, update: { watch: 0s, drain: 0s } }
`;

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, { timeout: 300_000 }, () => {
  let cluster: DeployCluster;
  /** The commands talk to it. */
  let entry: AppHost;
  let rows = '';

  const start = (line: string, to = entry) => cluster.exec([...stellwerk, ...line.split(' '), '--to', to.addr]);
  async function run(line: string, code = 0): Promise<string> {
    const ended = await start(line);
    expect(ended.code, ended.output).toBe(code);
    return ended.output;
  }
  const statusOn = async (host: AppHost) => (await start('status shop', host)).output;
  const status = () => statusOn(entry);
  const volumes = async () => (await entry.get<AppView>('/v1/apps/shop')).storage ?? [];
  const identities = async () =>
    Object.values(appsStateOf((await entry.get<{ data: never }>('/v1/schedule')).data)?.apps.shop?.identities ?? {});
  const runsOn = async (host: AppHost) => [...(await host.running()).keys()].filter((name) => name.startsWith('app@'));

  /** Also lets the commands talk to the host that has neither. */
  async function places(): Promise<{ readonly home: AppHost; readonly copy: AppHost }> {
    const all = await volumes();
    const [home, copy] = [cluster.host(all[0]!.host), cluster.host(all[0]!.copies[0]!.host)];
    expect(all).toMatchObject(Array(2).fill({ host: home.name, copies: [{ host: copy.name }] }));
    entry = cluster.hosts.find((each) => each !== home && each !== copy)!;
    return { home, copy };
  }

  /** Adds a row to each volume, and expects all earlier ones. */
  async function write(): Promise<void> {
    rows += 'row\n';
    for (const name of processes) {
      const words = [
        'exec',
        `shop/${name}`,
        '--',
        'sh',
        '-c',
        'echo row >> /data/rows; sync /data/rows; cat /data/rows',
      ];
      const ended = await cluster.until(name, () => succeed(cluster.run(words, { to: [entry.addr] })));
      expect(ended.stdout).toBe(rows);
    }
  }

  async function writeAndCopy(): Promise<void> {
    await write();
    const nowMs = Date.now();
    await cluster.until('the copies', async () =>
      (await volumes()).every(({ copies }) => copies.some(({ state, upTo }) => state === 'current' && upTo! > nowMs)),
    );
  }

  beforeAll(async () => {
    cluster = new DeployCluster(3);
    await cluster.start({ pool: { bytes: 2 ** 29 } });
    entry = cluster.entry;
    const drainOthers = async (more: object) => {
      for (const node of ['web2', 'web3']) await entry.api.post('/v1/drain', { node, ...more });
    };
    await drainOthers({});
    await succeed(cluster.run(['deploy'], { cwd: cluster.sample('shop', { manifest }) }));
    await drainOthers({ undo: true });
    await writeAndCopy();
  }, 300_000);
  afterAll(() => cluster?.stop());

  const step = story();

  step('stays on a host that is cut off, until that is off and the operator says so', async () => {
    const { home, copy } = await places();
    // The user's computer still reaches all hosts.
    cluster.network.deafen(home.number, [copy.number, entry.number]);
    for (const { number } of [copy, entry]) cluster.network.deafen(number, [home.number]);
    await expect.poll(status, rarely).toMatch(/other lost volumes of shop: stellwerk volumes move shop$/m);
    for (const line of ['move shop', 'restore shop --at now --yes'])
      expect(await run(`volumes ${line} --host-is-off`, 1)).toContain(`${home.name} still answers`);
    await home.switchOff();
    expect(await run(`volumes move --from ${home.name} --yes`, 1)).toContain('add --host-is-off');
    expect(await run('volumes move shop --host-is-off')).toMatch(
      new RegExp(`(shop/(data|files): continues on ${copy.name}. Its data is present at least up to .*){2}`, 's'),
    );
    await write();

    await home.switchOn();
    await expect.poll(async () => (await home.tree.status()).boot.obstacle, patiently).toContain('without it');
    await expect.poll(() => statusOn(home), rarely).toContain('lithos start-waiting');
    expect(await runsOn(home)).toEqual([]);
    cluster.network.partition();
    await expect.poll(async () => (await home.tree.status()).boot.isWaiting, patiently).toBe(false);
    await writeAndCopy();
  });

  step('starts after a boot without its copy, but waits for it on an earlier disk', async () => {
    const { home, copy } = await places();
    const root = home.path('data/volumes');
    const [pool, image] = [poolFileOf(root), home.path('pool.img')];
    await copy.switchOff();
    await cluster.until('the witness', async () => (await identities()).every(({ witness }) => witness));
    await home.switchOff();
    await home.switchOn();
    await write();
    await copy.switchOn();
    await writeAndCopy();

    const save = 'fsfreeze -f "$1"; cp --sparse=always "$2" "$3"; code=$?; fsfreeze -u "$1"; exit $code';
    execFileSync('sh', ['-c', save, 'sh', root, pool, image]);
    await writeAndCopy();
    await Promise.all([copy.switchOff(), home.switchOff()]);
    home.detachPool();
    // The namespaces of other hosts still have the former file system, so the image needs another id.
    execFileSync('btrfstune', ['-f', '-m', image]);
    renameSync(image, pool);
    await mountPool(root);
    await home.switchOn();
    await expect
      .poll(status, rarely)
      .toMatch(new RegExp(`waits for its copy.*move shop/web ${home.name} --use-copy`, 's'));
    await expect.poll(async () => (await home.tree.status()).boot.isWaiting, patiently).toBe(false);
    expect(await runsOn(home)).toEqual([]);
    await copy.switchOn();
    await expect.poll(status, rarely).toMatch(/than its copy.*stellwerk volumes move shop$/ms);
    await run('volumes move shop');
    await writeAndCopy();
  });

  step('leaves a host that has shut down without a confirmation', async () => {
    const { home } = await places();
    await write();
    await home.shutDown();
    await expect.poll(status, rarely).toContain('which is lost');
    await run(`volumes move --from ${home.name}`);
    await write();
  });
});
