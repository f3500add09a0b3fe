// Volumes that share a program. The scheduler, the orders, the holds of the inbox and their cleanup are real.
import { describe, expect, it } from 'vitest';
import type { Snapshot } from '../../../src/apps/storage/model/keeper-api.ts';
import { replicasOf } from '../../../src/apps/storage/model/replicas.ts';
import { emptyInbox, stepInbox } from '../../../src/apps/storage/replication/inbox/step.ts';
import { cleanupOf, dueOrders } from '../../../src/apps/storage/replication/plan.ts';
import { processOf } from '../../support/model-cluster.ts';
import { withDb } from '../scheduled.ts';
import { Pair } from './pair.ts';

type Kept = Record<string, { snapshots: (Pick<Snapshot, 'id' | 'volume' | 'marks'> & { holds: string[] })[] }>;

const takeover = { action: 'takeover' };
const releaseWith = (...volumes: string[]) =>
  withDb(volumes.join(''), { processes: { web: processOf('a'), db: processOf('pg', { volumes }) } });

async function start() {
  const pair = new Pair({}, 2);
  const { fra, ams } = pair;
  const pools: Record<string, Kept> = { h1: {}, h2: {} };
  const lost = new Set<string>();
  for (const [host, machine] of fra.machines) {
    machine.tend = () => {};
    machine.facts = () => {
      const folders = Object.entries(fra.app?.identities ?? {})
        .filter(([name, identity]) => identity.host === host && !lost.has(name))
        .map(([name, { id, generation }]) => [`shop/${name}`, { state: 'original', id, generation, used: 1 }]);
      return { volumes: Object.fromEntries(folders), keeper: { volumes: {} } };
    };
  }
  for (const [host, machine] of ams.machines) {
    machine.tend = () => {
      for (const [volume, kept] of Object.entries(pools[host]!)) {
        const { release } = cleanupOf(machine.state, machine.id, volume, kept as never);
        for (const each of kept.snapshots) each.holds = each.holds.filter((owner) => !release.includes(owner));
      }
    };
    machine.facts = () => {
      const stored = Object.entries(pools[host]!).map(([volume, { snapshots }]) => [
        volume,
        { snapshots: snapshots.map(({ id }) => id).join(' '), replicas: replicasOf(snapshots) },
      ]);
      return { volumes: {}, keeper: { volumes: Object.fromEntries(stored) } };
    };
  }
  function receive(kept: Kept, volumes: ReturnType<typeof dueOrders>[number]['volumes']) {
    const id = `s${fra.nowMs}`;
    const parts = volumes.map(({ volume }) => ({ volume, meta: { id } }));
    const event = { kind: 'complete', contents: { atMs: fra.nowMs, parts }, kept, schedule: ams.state };
    for (const effect of stepInbox(emptyInbox, event as never).effects) {
      if (effect.kind === 'hold') {
        const volume = volumes.find((each) => each.volume === effect.volume)!;
        const added = {
          id,
          volume: { id: volume.id, generation: volume.generation },
          marks: [],
          holds: [effect.owner],
        };
        kept[effect.volume] = { snapshots: [...(kept[effect.volume]?.snapshots ?? []), added] };
      } else if (effect.kind === 'release')
        for (const each of kept[effect.volume]!.snapshots)
          each.holds = each.holds.filter((owner) => owner !== effect.owner);
    }
  }
  async function copy(seconds: number) {
    for (let passed = 0; passed < seconds; passed++) {
      await pair.tick();
      for (const { receiver, volumes } of fra.living.flatMap(([, { state, id }]) => dueOrders(state, id)))
        if (receiver !== undefined) receive(pools[receiver]!, volumes);
    }
  }
  await pair.tick();
  await pair.tick(fra, { ...fra.upload(releaseWith('base', 'wal')), standby: 'ams' });
  await copy(25);
  const receiver = ams.app?.standby?.volumes.wal?.host ?? '';
  const pool = pools[receiver]!;
  const timesOf = (name: string) => replicasOf(pool[`shop/${name}`]!.snapshots).map(({ at }) => at);
  return { pair, fra, ams, pools, pool, receiver, lost, copy, timesOf, sharedMs: fra.nowMs };
}

describe('volumes that share a program', () => {
  it.each(['renamed', 'lost', 'lost while the receiver is drained'])(
    'are taken over from one moment if one of them is %s',
    async (event) => {
      const { pair, fra, ams, receiver, lost, copy, sharedMs } = await start();
      if (event === 'renamed') await pair.tick(fra, { action: 'rename-volume', volume: 'base', to: 'pg' });
      else lost.add('base');
      if (event.endsWith('drained')) ams.host(receiver).drained = 'ada';
      await copy(8);
      await pair.lose(fra);
      expect(await pair.tick(ams, takeover)).toMatchObject({
        dataUpTo: sharedMs,
        note: expect.stringContaining('"wal" has a newer copy'),
      });
      const claim = { snapshot: `s${sharedMs}`, host: receiver };
      expect(ams.app?.identities).toMatchObject({ base: claim, wal: claim });
    },
  );

  it('keep their former set only until all arrive again', async () => {
    const { fra, lost, copy, timesOf, sharedMs } = await start();
    lost.add('base');
    await copy(4);
    expect(timesOf('wal')).toEqual([sharedMs, fra.nowMs]);
    lost.clear();
    await copy(4);
    expect(['base', 'wal'].map(timesOf)).toEqual([[fra.nowMs], [fra.nowMs]]);
  });

  it('start from different times only if asked, and none with a copy is advised to start empty', async () => {
    const { pair, fra, ams, pools, pool, receiver, lost, copy, sharedMs } = await start();
    lost.add('base');
    await copy(4);
    await pair.lose(fra);
    const [other, wal] = [pools[receiver === 'h1' ? 'h2' : 'h1']!, pool['shop/wal']!.snapshots.slice(-1)];
    const refusal = async (more: object) => JSON.stringify(await pair.tick(ams, { ...takeover, ...more }));
    [pool['shop/wal'], other['shop/wal']] = [{ snapshots: [] }, { snapshots: wal }];
    expect(await refusal({ mixed: true })).toMatch(/error.*different hosts.*volumes export/);
    [pool['shop/wal'], other['shop/wal']] = [{ snapshots: wal }, { snapshots: [] }];
    expect(await refusal({})).not.toContain('--empty');
    expect(await refusal({ empty: true })).toMatch(/error.*different times.*--mixed/);
    expect(await pair.tick(ams, { ...takeover, mixed: true })).toMatchObject({ dataUpTo: sharedMs });
    expect(ams.app?.identities).toMatchObject({ base: { snapshot: `s${sharedMs}` }, wal: { snapshot: wal[0]?.id } });
  });
});
