import { describe, expect, it } from 'vitest';
import { FactExchange } from '../../src/apps/host/exchange.ts';
import type { Release, ReleaseProcess } from '../../src/apps/model/release.ts';
import { stateKey } from '../../src/apps/model/state.ts';
import { type JsonObject, objectOf } from '../../src/base/json.ts';
import { isConverted } from '../../src/formats/apps-state.ts';
import type { RecordedRound } from '../../src/verwalter/recording/recorded-round.ts';
import { replayer } from '../../src/verwalter/replay/replay-rounds.ts';
import { inFirstFormat, ModelCluster, processOf, releaseOf } from '../support/model-cluster.ts';
import { runWithApps } from '../support/run-with-apps.ts';
import { Shop, shopWith, web, withDb } from './scheduled.ts';

const storedState = ({ parents }: ModelCluster): JsonObject => objectOf(objectOf(parents[0]?.state)[stateKey]);
const nodesOf = ({ parents }: ModelCluster): string => JSON.stringify(parents[0]?.nodes);
const levelsOf = (cluster: ModelCluster) =>
  Object.values(objectOf(storedState(cluster).hosts)).map((host) => objectOf(host).level);

async function pass(cluster: ModelCluster, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) await cluster.round();
}

/** Three hosts, of which h3 has the preceding release. The test of the state's schema does not know its `level`. */
async function duringUpgrade(release: Release): Promise<ModelCluster> {
  const cluster = new ModelCluster(3);
  cluster.outdated = { h3: '0.5.0' };
  await cluster.round(cluster.upload({ ...release, format: 1 }));
  await pass(cluster, 20);
  return cluster;
}

const inImageMode = (more: Partial<ReleaseProcess> = {}) => web('a', { instances: 3, imageMode: true, ...more });

describe('while a host has the preceding release', () => {
  it('the state stays one with which that host could lead', async () => {
    const cluster = await duringUpgrade(releaseOf('a'));
    expect([isConverted(cluster.parents[0]), levelsOf(cluster)]).toEqual([false, [4, 4, 4]]);
    expect(cluster.state.apps.shop?.specs.r1?.format).toBe(1);
  });

  it('no running instance gets keep-files, until the last host is upgraded', async () => {
    const cluster = await duringUpgrade(inImageMode());
    expect(nodesOf(cluster)).not.toContain('keep-files');
    cluster.outdated = undefined;
    await cluster.round();
    expect([isConverted(cluster.parents[0]), levelsOf(cluster)]).toEqual([true, [undefined, undefined, undefined]]);
    expect(nodesOf(cluster).match(/keep-files/g)).toHaveLength(3);
  });

  it('no process config has a key that its tree would refuse', async () => {
    const cluster = await duringUpgrade(inImageMode({ keepsFiles: true }));
    for (const host of cluster.hosts.values()) host.more = { drill: true };
    const seen: string[] = [];
    const next = [
      { secrets: { WORD: 'new' } },
      { processes: { web: processOf('a', { imageMode: true, keepsFiles: true, volumes: ['data'] }) } },
    ];
    for (const [index, more] of next.entries()) {
      const release = { ...inImageMode({ keepsFiles: true }), ...more, image: `next${index}` };
      expect(await cluster.round(cluster.upload(release))).toMatchObject([{ release: index + 2 }]);
      for (let round = 0; round < 40; round++) seen.push(await cluster.round().then(() => nodesOf(cluster)));
    }
    expect(cluster.state.apps.shop?.release).toBe(3);
    expect(seen.at(-1)).toContain('keep-files');
    expect(seen.join()).not.toMatch(/"(?:from|fill-volumes|offline)"/);
  });

  it('it gets the instance of a lost host', async () => {
    const cluster = await duringUpgrade(releaseOf('a'));
    cluster.hosts.get('h1')!.drained = '';
    cluster.hosts.get('h2')!.isDead = true;
    await pass(cluster, 10);
    expect(cluster.hosts.get('h3')?.running.size).toBe(3);
  });
});

describe('a host that returns with the preceding release after the conversion', () => {
  it('keeps what it runs and its volumes, and gets no other instance', async () => {
    const { parents, releases, images, hosts, nowMs } = await shopWith(withDb('a'));
    const cluster = Object.assign(new ModelCluster(0), { parents, releases, images, hosts, nowMs });
    const home = cluster.state.apps.shop!.volumes.data!;
    const running = () => [...cluster.hosts.get(home)!.running.keys()];
    const before = running();
    cluster.outdated = { [home]: '0.5.0' };
    for (const [name, host] of hosts) host.drained = name === home ? undefined : '';
    await pass(cluster, 5);
    expect([isConverted(cluster.parents[0]), levelsOf(cluster), running()]).toEqual([true, [4, 4, 4], before]);
    const { unplaced, obstacles } = cluster.state.apps.shop!.processes.web!;
    expect([unplaced?.[home], obstacles?.[home]]).toEqual([expect.stringContaining('hosts upgrade'), ['outdated']]);
    const restartMs = cluster.nowMs;
    await cluster.round({ role: 'shop', action: 'restart', process: 'db' });
    await pass(cluster, 5);
    const successors = Object.values(cluster.state.apps.shop!.instances).filter(({ since }) => since > restartMs);
    expect(successors).toMatchObject([{ process: 'db', host: home, ready: true }]);
  });

  it('has no instance with another config, although it was lost at the conversion', async () => {
    const cluster = await duringUpgrade(inImageMode({ volumes: ['data'], labels: {} }));
    const home = cluster.state.apps.shop!.volumes.data!;
    cluster.leader = home === 'h1' ? 'h2' : 'h1';
    cluster.hosts.get(home)!.isDead = true;
    cluster.outdated = undefined;
    await pass(cluster, 2);
    cluster.hosts.get(home)!.isDead = false;
    cluster.outdated = { [home]: '0.5.0' };
    await pass(cluster, 2);
    expect([isConverted(cluster.parents[0]), nodesOf(cluster).includes('keep-files')]).toEqual([true, false]);
  });
});

it('the facts that a host sends have the level that a leader of the preceding release reads', async () => {
  const bodies: unknown[] = [];
  const peers = {
    self: { id: 'two' },
    members: () => [{ id: 'one', addr: 'h1:8379' }],
    leadership: () => ({ role: 'follower', epoch: 1, leaderId: 'one' }),
  };
  const http = { postJson: async (_addr: string, _path: string, body: unknown) => bodies.push(body) };
  const exchange = new FactExchange({ peers, http, onChange() {} } as never);
  exchange.publish({ id: 'two', apps: { address: '10.0.0.2' } } as never);
  exchange.stop();
  expect(bodies).toMatchObject([{ facts: { apps: { address: '10.0.0.2', level: 4 } } }]);
});

it('a round of the preceding release replays without a difference, unless the decision differs', async () => {
  const cluster = await duringUpgrade(inImageMode());
  const buttons = [
    { role: 'shop', action: 'plan', release: inImageMode() },
    { role: 'shop', action: 'scale', process: 'none' },
  ];
  const [plan, refusal] = await cluster.round(...buttons);
  const schedule = inFirstFormat(cluster.parents[0]!, ['identities']);
  cluster.outdated = undefined;
  const input = cluster.input([{ ...buttons[0], release: { ...inImageMode(), format: 1 } }, buttons[1]!]);
  const round = {
    ...{ ok: true, hash: 'another', warnings: [], log: '', scheduler: cluster.sources },
    input: { ...input, parents: [schedule] },
    output: schedule,
    answers: { 1: plan, 2: { error: (refusal as { error: string }).error } },
  } as unknown as RecordedRound;
  const replay = replayer({ sources: null, chain: false, diff: true }, runWithApps);
  expect(await replay(round)).toMatchObject({ differs: null, moves: [] });
  expect(await replay({ ...round, output: { ...schedule, nodes: {} } })).toMatchObject({ differs: 'schedule' });
});

describe('a newer format', () => {
  it('of the state fails the round by name', async () => {
    const shop = await shopWith(releaseOf('a'));
    const input = shop.input([]);
    shop.input = () => ({ ...input, parents: [{ state: { [stateKey]: { ...storedState(shop), format: 3 } } }] });
    await expect(shop.round()).rejects.toThrow('the state of the apps has format 3');
  });

  it('of an uploaded release refuses only its deployment', async () => {
    const shop = new Shop(1);
    const answers = await shop.round(shop.upload({ ...releaseOf('a'), format: 3 as never }));
    expect(answers).toMatchObject([{ code: 'newer-format' }]);
  });
});
