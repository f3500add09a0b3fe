import { execFileSync } from 'node:child_process';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { AppsState } from '../../../src/apps/model/state.ts';
import { hostClock } from '../../../src/apps/storage/replication/clock.ts';
import { Inbox } from '../../../src/apps/storage/replication/inbox/shell.ts';
import { stepInbox } from '../../../src/apps/storage/replication/inbox/step.ts';
import { holds } from '../../../src/apps/storage/replication/plan.ts';
import { type Channel, fullStatus } from '../../../src/apps/storage/replication/wire.ts';
import type { HttpRequest } from '../../../src/http/route.ts';
import { LocalHost } from '../../apps/keeper/local-host.ts';
import { poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';

const what = 'the host of a copy without room';
const obstacle = poolsObstacle();
const volume = 'shop/data';
const data = { id: 'data', generation: 1, host: 'web1', host_id: 'web1', copies: { web2: 'behind' } };
const shop = { name: 'shop', volumes: { data: 'web1' }, identities: { data } };
const state = { hosts: { web1: { id: 'web1' }, web2: { id: 'web2' } }, apps: { shop } } as unknown as AppsState;

/** btrfs frees the space of deleted snapshots in the background. */
function awaitFreedSpace({ root }: LocalHost): void {
  for (const subject of ['filesystem', 'subvolume', 'filesystem']) execFileSync('btrfs', [subject, 'sync', root]);
}

describe.skipIf(skipped(obstacle === null, what, obstacle ?? ''))(what, () => {
  it('drops the part of an incomplete set once the holder has deleted it, and then gets the copy', async () => {
    const [holder, target] = [new LocalHost(), new LocalHost()];
    for (const host of [holder, target]) {
      onTestFinished(() => host.stop());
      await host.start({});
    }
    await holder.create(volume, 'head -c 230M /dev/zero > old');
    const part = await holder.snapshot(volume);
    await target.keeper.receive(volume, { meta: part }, await holder.keeper.send(volume, { snapshot: part.id }));
    await target.keeper.hold(volume, holds.arriving, [part.id]);
    holder.sh(volume, 'rm old');
    await holder.snapshot(volume);
    await holder.keeper.discard(volume, part.id);
    awaitFreedSpace(holder);
    holder.sh(volume, 'head -c 200M /dev/zero > new');
    const meta = await holder.snapshot(volume);
    const stream = await buffer(await holder.keeper.send(volume, { snapshot: meta.id }));

    const channel = {
      postJson: async () => ({ atMs: 1, parts: [{ volume, meta, parents: [] }] }),
      postForBytes: async (_addr: string, _path: string, { offset }: { offset: number }) =>
        Buffer.concat([Buffer.of(1), stream.subarray(offset)]),
    } as unknown as Channel;
    const inbox = new Inbox({
      ...{ step: stepInbox, clock: { ...hostClock, after: () => () => {} }, keeper: target.keeper, channel },
      ...{ hostId: 'web2', state: () => state, addrOf: (id: string) => id, onReceived() {} },
    });
    let tickets = 0;
    async function offer() {
      const request = { encrypted: true, body: { ticket: `${tickets++}`, volumes: [volume] } } as HttpRequest;
      return [(await inbox.route.handle(request)).status, (await target.snapshots(volume)).map(({ id }) => id)];
    }
    expect(await offer()).toEqual([fullStatus, []]);
    awaitFreedSpace(target);
    expect(await offer()).toEqual([200, [meta.id]]);
  });
});
