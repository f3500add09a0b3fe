import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { seeded } from '../../../src/base/random.ts';
import { Network } from '../../support/network.ts';
import { isThorough } from '../../support/thorough.ts';
import { cannotSync, ends, eventually, Nodes } from '../../sync/nodes.ts';

/** 20 kills of each kind and a cut of a minute take several minutes. */
const [kills, cutMs] = isThorough ? [20, 60_000] : [1, 3_000];
/** Six pieces, and the headers of an image of 30 MB. */
const underWayBytes = 8e6;

describe.skipIf(cannotSync('sync over faulty networks', true, 'ip'))('three nodes on links of 100 Mbit/s', () => {
  let network: Network;
  let nodes: Nodes;
  beforeAll(async () => {
    network = new Network(3, { mbit: 100 });
    nodes = await Nodes.create(3, { network });
    nodes.share('images');
    await nodes.start();
    await nodes.settled();
  });
  afterAll(() => nodes.end().finally(() => network.remove()));

  const uploadMeter = () => {
    const before = network.sentBytes(0);
    const sent = () => network.sentBytes(0) - before;
    return { sent, passes: (bytes: number) => eventually(() => expect(sent()).toBeGreaterThan(bytes)) };
  };

  it.each(['agent', 'placer', 'uploader'])(
    'resume after the %s is killed',
    async (victim) => {
      const random = seeded(victim.length);
      for (let round = 0; round < kills; round++) {
        const [root, path, meter] = [nodes.tree({ a: 20e6, 'b/c': 10e6 }), `/images/${victim}-${round}`, uploadMeter()];
        let push = nodes.push(root, path, '--wait', '3');
        await meter.passes(5e4 + 30e6 * random());
        if (victim === 'placer') process.kill(nodes.placerPid(1)!, 'SIGKILL');
        else if (victim === 'agent') await nodes.kill(1).then(() => nodes.start([1]));
        else {
          push.child.kill('SIGKILL');
          push = nodes.push(root, path, '--wait', '3');
        }
        await ends(push, 0);
        nodes.expectCopies(root, path);
        expect(meter.sent()).toBeLessThan(30e6 + underWayBytes);
      }
    },
    kills * 240_000,
  );

  it('continue after the link of the uploader was cut', async () => {
    const meter = uploadMeter();
    const push = nodes.push(nodes.tree({ a: 30e6 }), '/images/cut');
    await meter.passes(15e6);
    network.connect(0, false);
    await sleep(cutMs);
    network.connect(0, true);
    await ends(push, 0);
    expect(meter.sent()).toBeLessThan(30e6 + underWayBytes);
  });

  it('let a new upload take the name of an abandoned one', async () => {
    const meter = uploadMeter();
    const push = nodes.push(nodes.tree({ a: 60e6 }), '/images/abandoned');
    await meter.passes(1e6);
    push.child.kill('SIGINT');
    const root = nodes.tree({ b: 1 });
    await ends(nodes.push(root, '/images/abandoned'), 0);
    nodes.expectCopies(root, '/images/abandoned');
  });

  it('name a slow node at the deadline, and finish without uploader and first node after --wait safe', async () => {
    // It would need 160 s, so the deadline can leave time for a slow start of the command.
    network.limit(3, 1);
    const root = nodes.tree({ a: 20e6 });
    await ends(nodes.push(root, '/images/safe', '--wait', 'safe'), 0, /every piece is on two hosts/);
    await ends(nodes.push(root, '/images/safe', '--deadline', '15s'), 4, /\n {2}node3 /);
    await nodes.kill(1);
    network.limit(3, 100);
    await nodes.reach('ready', '/images/safe', [2, 3]);
    nodes.expectCopies(root, '/images/safe', [2, 3]);
    await nodes.start([1]);
    await nodes.settled();
  });

  it('keep both contents after a partition and report the conflict until a removal', async () => {
    const [left, right] = [nodes.tree({ side: 'left' }), nodes.tree({ side: 'right' })];
    network.connect(3, false);
    await ends(nodes.push(left, '/images/split', '--wait', '2'), 0);
    for (const node of nodes.all) network.connect(node, node === 3);
    await ends(nodes.push(right, '/images/split', '--wait', '1', '--to', nodes.addr(3)), 0);
    for (const node of nodes.all) network.connect(node, true);
    await nodes.reach('conflict', '/images/split');
    nodes.expectCopies(left, '/images/split', [1, 2]);
    nodes.expectCopies(right, '/images/split', [3]);
    await ends(nodes.ask('sync', 'status'), 1, /conflict: ci also uploaded other content/);
    await ends(nodes.remove('/images/split', '--wait', '3'), 0);
    await ends(nodes.push(right, '/images/split', '--wait', '3'), 0);
    nodes.expectCopies(right, '/images/split');
  });

  it('send no more than --sync-up allows', async () => {
    const restart = async (...more: readonly string[]) => {
      await nodes.kill(1, 'SIGTERM');
      await nodes.start([1], more);
      await nodes.settled();
    };
    onTestFinished(() => restart());
    await restart('--sync-up', '2M');
    const [before, startMs] = [network.sentBytes(1), performance.now()];
    await ends(nodes.push(nodes.tree({ a: 8e6 }), '/images/limited', '--wait', '3'), 0);
    const sent = network.sentBytes(1) - before;
    expect(sent).toBeGreaterThan(8e6);
    expect((1000 * sent) / (performance.now() - startMs)).toBeLessThan(1.05 * 2e6);
  });
});
