import { expect, it } from 'vitest';
import { Fetches } from '../../src/sync/mover/fetches.ts';
import { Peers } from '../../src/sync/mover/peers.ts';
import { noCounts } from '../../src/sync/protocols.ts';
import { LocalPlacer } from './local-placer.ts';

it('an image that is in use is fetched first, then the newest', async () => {
  const node = new LocalPlacer();
  node.configure(`keep-list-file: ${node.dir}/keep`);
  node.write('keep', 'b\n');
  const { shares } = await node.survey(...['a', 'b', 'c', 'd'].map((name) => node.ticket(`/s/${name}`)));
  const fetches = new Fetches({
    placer: node,
    peers: new Peers(undefined),
    counts: noCounts(),
    uploaders: () => new Map(),
    expectsUploader: () => false,
    onPieces() {},
    async onEnd() {},
    async onFailure() {},
  });
  fetches.update(new Map(shares[0]!.images.map((image) => [image.path, image])));
  expect([...fetches.running.keys()]).toEqual(['/s/b', '/s/d']);
  fetches.update(new Map());
});
