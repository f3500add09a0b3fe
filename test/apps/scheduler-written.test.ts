// What the scheduler does about the files that instances write outside their volumes.
import { describe, expect, it } from 'vitest';
import type { ReleaseProcess } from '../../src/apps/model/release.ts';
import type { WrittenContent } from '../../src/apps/model/state.ts';
import { ModelCluster, processOf, releaseOf } from '../support/model-cluster.ts';
import { DataCluster } from './data-model/cluster.ts';
import { releaseFrom } from './data-model/sequence.ts';

/** Releases of one image that differ in a variable, as after the change of a secret. */
function release(id: string, instances: number, more: Partial<ReleaseProcess> = {}) {
  const web = processOf('image', { imageMode: true, instances, environTemplates: { VERSION: id }, ...more });
  return releaseOf(id, { processes: { web } });
}

async function deployed(written: WrittenContent, count = 1, more: Partial<ReleaseProcess> = {}) {
  const cluster = new ModelCluster(3);
  cluster.behave = () => ({ ready: true, port: 3000, written });
  const instances = () => Object.values(cluster.state.apps.shop?.instances ?? {});
  /** Returns the lowest number of instances that have served. */
  async function pass(rounds: number): Promise<number> {
    let fewest = Number.POSITIVE_INFINITY;
    for (let round = 0; round < rounds; round++) {
      await cluster.round();
      fewest = Math.min(fewest, instances().filter(({ ready, stopping }) => ready && !stopping).length);
    }
    return fewest;
  }
  await cluster.round(cluster.upload(release('a', count, more)));
  await pass(20);
  const press = async (button: object) => (await cluster.round({ role: 'shop', ...button }))[0];
  return {
    cluster,
    instances,
    pass,
    press,
    hosts: () =>
      instances()
        .map(({ host }) => host)
        .sort(),
  };
}

describe('a release with the same image', () => {
  it('passes the files of each instance to its successor, one after the other', async () => {
    const { cluster, instances, pass, hosts } = await deployed('files', 2);
    const before = hosts();
    const inherited = new Set<string | undefined>();
    await cluster.round(cluster.upload(release('b', 2)));
    for (let round = 0; round < 40; round++) {
      expect(await pass(1)).toBeGreaterThan(0);
      for (const { files } of instances()) for (const { process } of files?.from ?? []) inherited.add(process);
    }
    expect([cluster.state.apps.shop?.release, hosts()]).toEqual([2, before]);
    expect([...inherited].sort()).toEqual(['web-r1-0', 'web-r1-1']);
  });

  it.each([
    ['nothing', {}, 1],
    ['nothing', { keepsFiles: true }, 0],
    ['files', {}, 0],
    ['data', { keepsFiles: false }, 1],
  ] as const)(
    'and a restart of an instance that has written %s, with %j, leave %i serving',
    async (written, more, fewest) => {
      const { cluster, pass, press } = await deployed(written, 1, more);
      await cluster.round(cluster.upload(release('b', 1, more)));
      expect([await pass(30), cluster.state.apps.shop?.release]).toEqual([fewest, 2]);
      await press({ action: 'restart' });
      expect(await pass(10)).toBe(fewest);
    },
  );
});

describe('an instance with data', () => {
  it('stays on a drained host until somebody consents', async () => {
    const { cluster, pass, press, hosts } = await deployed('data');
    const [host = ''] = hosts();
    cluster.hosts.get(host)!.drained = '';
    await pass(20);
    expect(hosts()).toEqual([host]);
    await press({ action: 'restart', fresh: true, discardFiles: true });
    await pass(20);
    expect(hosts()).toEqual([expect.not.stringContaining(host)]);
  });

  it('waits for the reboot of its host, but not for ever', async () => {
    const { cluster, pass, hosts } = await deployed('data');
    const [host = ''] = hosts();
    cluster.leader = host === 'h1' ? 'h2' : 'h1';
    cluster.hosts.get(host)!.isDead = true;
    await pass(90);
    expect(hosts()).toEqual([host]);
    cluster.nowMs += 600_000;
    await pass(10);
    expect(hosts()).toEqual([expect.not.stringContaining(host)]);
  });

  it.each([
    { action: 'scale', process: 'web', instances: 0 },
    { action: 'restart', fresh: true },
    { action: 'remove' },
    { action: 'deploy', release: 'b' },
  ])('is not ended by %j without consent', async (button) => {
    const { cluster, press } = await deployed('data');
    cluster.upload(release('b', 1, { image: 'other' }));
    expect(await press(button)).toEqual({
      code: 'needs-consent',
      error: expect.stringContaining('"discardFiles": true'),
    });
    expect(await press({ ...button, discardFiles: true })).not.toHaveProperty('error');
  });
});

it('no release supersedes one that moves the files into a volume', async () => {
  const { cluster, pass } = await deployed('data');
  expect(await cluster.round(cluster.upload(release('b', 1, { volumes: ['data'] })))).toMatchObject([{ release: 2 }]);
  await pass(2);
  const [answer] = await cluster.round(cluster.upload(release('c', 1, { volumes: ['data'] })));
  expect(answer).toMatchObject({
    error: expect.stringContaining('is moving files into the volume "data"'),
    retry: true,
  });
});

it('the data of a stopped app is not scaled away without consent', async () => {
  const { pass, press } = await deployed('data');
  await press({ action: 'stop' });
  await pass(20);
  expect(await press({ action: 'scale', process: 'web', instances: 0 })).toHaveProperty('error');
});

it('the restrictions of a failed release last as long as its instances', async () => {
  const { cluster, instances, press } = await deployed('nothing', 2);
  await cluster.round(cluster.upload({ ...release('b', 2, { image: 'other' }), router: { allow: ['10.0.0.1'] } }));
  while (instances().filter(({ release }) => release === 1).length === 2) await cluster.round();
  cluster.behave = (image) => (image === 'other' ? { ready: true, port: 3000 } : {});
  await press({ action: 'rollback', discardFiles: true });
  await cluster.round();
  expect(instances().some(({ release, leaving }) => release === 2 && !leaving)).toBe(true);
  expect(JSON.stringify(cluster.parents[0]?.roles)).toContain('"allow":["10.0.0.1"]');
});

it('a plan doubts a release that shows the volumes of a removed app to more visitors', async () => {
  const cluster = new DataCluster(1);
  const open = releaseFrom({ web: ['data'] }, 'first');
  await cluster.round(cluster.upload({ ...open, router: { allow: ['10.0.0.1'] } }));
  await cluster.settle();
  await cluster.round({ action: 'remove' });
  await cluster.settle();
  expect(await cluster.round({ action: 'plan', release: open })).toHaveProperty('doubts', [
    expect.stringContaining('had allow before its removal'),
  ]);
});
