// Runs alone, because the load of other tests would also delay the answers to probes.
import { expect, it, onTestFinished } from 'vitest';
import { watchGossip } from '../support/cluster/gossip.ts';
import { Network } from '../support/network.ts';
import { cannotSync, ends, Nodes } from '../sync/nodes.ts';

it.skipIf(cannotSync('gossip during a transfer', true, 'ip'))(
  'three nodes on links of 100 Mbit/s neither suspect each other nor elect during a transfer at full speed',
  async () => {
    const network = new Network(3, { mbit: 100 });
    onTestFinished(() => network.remove());
    const nodes = await Nodes.create(3, { network, timing: 'lan' });
    onTestFinished(() => nodes.end());
    nodes.share('images');
    await nodes.start();
    await nodes.settled();
    await nodes.leader();
    const push = ends(nodes.push(nodes.tree({ a: 50e6 }), '/images/busy'), 0);
    expect(await watchGossip(nodes, push)).toMatchObject({ disturbances: 0 });
  },
);
