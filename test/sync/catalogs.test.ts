import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Caller } from '../../src/sync/channel.ts';
import { catalogReply } from '../../src/sync/mover/catalog.ts';
import { Catalogs } from '../../src/sync/mover/catalogs.ts';
import { Inventory } from '../../src/sync/mover/inventory.ts';
import { Peers } from '../../src/sync/mover/peers.ts';
import type { PeerProtocol } from '../../src/sync/protocols.ts';
import { LocalPlacer } from './local-placer.ts';

/** A node without images, and peers that all have /s/a. The test decides what gossip says about them. */
async function scene(...hosts: readonly string[]) {
  const source = new LocalPlacer();
  await source.push(source.tree({ file: 1 }), '/s/a');
  const [own, theirs] = [new Inventory(new LocalPlacer(), () => {}), new Inventory(source, () => {})];
  await Promise.all([own.refresh(), theirs.refresh()]);
  const asked: string[] = [];
  const peers = new Peers(undefined);
  peers.at = (host) =>
    ({
      async call(method: string) {
        if (method === 'tickets') return { tickets: host === 'liar' ? [] : theirs.signedTickets('s') };
        asked.push(host);
        return theirs.catalog;
      },
    }) as Caller<PeerProtocol>;
  const catalogs = new Catalogs(peers, own, () => {});
  const gossip = async (digest: string) => {
    peers.all = hosts.map((host) => ({ host, addr: host, digest, isLeader: false }));
    catalogs.compare();
    await setImmediate();
  };
  return { own, catalogs, asked, gossip, before: own.digest!, after: theirs.digest! };
}

it('a host does not ask all peers with the same digest, but another one if the first hides a ticket', async () => {
  const { own, catalogs, asked, gossip, after } = await scene('liar', 'b', 'c', 'd');
  await gossip(after);
  expect(new Set(asked)).toEqual(new Set(['liar', 'b']));
  expect([...own.images.keys()]).toEqual(['/s/a']);
  expect(catalogs.of('d')?.ready).toEqual(['/s/a']);
});

it('the leader knows an announced image while gossip still has the former digest', async () => {
  const { catalogs, asked, gossip, before, after } = await scene('a');
  await gossip(before);
  expect([asked, catalogs.of('a')?.ready]).toEqual([[], []]);
  catalogs.announced('a', after);
  await gossip(before);
  expect(catalogs.of('a')?.ready).toEqual(['/s/a']);
});

it('hosts that hold different images are asked only for these, and only after they have changed', async () => {
  const [empty, full] = [new LocalPlacer(), new LocalPlacer()];
  const { ticket } = await full.push(full.tree({ file: 1 }), '/s/a');
  await empty.survey(ticket);
  const [own, theirs] = [new Inventory(empty, () => {}), new Inventory(full, () => {})];
  for (const inventory of [own, theirs]) inventory.separate('s');
  await Promise.all([own.refresh(), theirs.refresh()]);
  const replies: object[] = [];
  const peers = new Peers(undefined);
  peers.at = () =>
    ({
      async call(_: string, { known }: { known: string }) {
        replies.push(catalogReply(theirs.catalog!, theirs.digest!, known));
        return replies.at(-1);
      },
    }) as Caller<PeerProtocol>;
  const catalogs = new Catalogs(peers, own, () => {});
  const gossip = async () => {
    await Promise.all([own.refresh(), theirs.refresh()]);
    peers.all = [{ host: 'a', addr: 'a', digest: theirs.digest!, isLeader: false }];
    catalogs.compare();
    await setImmediate();
  };
  await gossip();
  // A new ticket changes the digests of all nodes.
  const next = full.ticket('/s/b');
  await Promise.all([empty.survey(next), full.survey(next)]);
  await gossip();
  expect(replies).toEqual([{ shares: [], ready: [], held: ['/s/a'], isAsKnown: true }]);
  expect(catalogs.of('a')).toEqual(theirs.catalog);
});
