import { expect, it, onTestFinished, vi } from 'vitest';
import { abandonedMs } from '../../src/sync/mover/abandoned.ts';
import { Fetches } from '../../src/sync/mover/fetches.ts';
import { Peers } from '../../src/sync/mover/peers.ts';
import { noCounts } from '../../src/sync/protocols.ts';
import { LocalPlacer } from './local-placer.ts';

/** A node without peers and uploaders that has the tickets a to d, and needs b. */
async function waitingNode(isPlacedAtPeer: (path: string) => boolean = () => false) {
  const node = new LocalPlacer();
  node.configure(`keep-list-file: ${node.dir}/keep`);
  node.write('keep', 'b\n');
  const fetches = new Fetches({
    placer: node,
    peers: new Peers(undefined),
    counts: noCounts(),
    uploaders: () => new Map(),
    expectsUploader: () => false,
    sources: () => [],
    isPlacedAtPeer,
    choice: { covers: () => false, takes: () => true },
    onPieces() {},
    async onEnd() {},
    async onFailure() {},
  });
  onTestFinished(() => fetches.update(new Map()));
  /** Returns the states in the order of the names. */
  const update = async (...tickets: readonly string[]) => {
    const { shares } = await node.survey(...tickets.map((name) => node.ticket(`/s/${name}`)));
    const images = shares[0]!.images.toSorted((a, b) => a.path.localeCompare(b.path));
    fetches.update(new Map(images.map((image) => [image.path, image])));
    return images.map((image) => fetches.view(image).state);
  };
  await update('a', 'b', 'c', 'd');
  return { node, fetches, update };
}

it('an image that is in use is fetched first, then the newest', async () => {
  const { fetches } = await waitingNode();
  expect([...fetches.running.keys()]).toEqual(['/s/b', '/s/d']);
});

it('an upload without a source is withdrawn, unless the image is needed, has existed, or its uploader returns', async () => {
  let isPeerAlive = true;
  const { node, fetches, update } = await waitingNode((path) => isPeerAlive && path === '/s/c');
  isPeerAlive = false;
  const waits = 'waits: source';
  await expect.poll(() => update(), { timeout: 30_000, interval: 200 }).toEqual([waits, waits, waits, waits]);
  vi.setSystemTime(Date.now() + abandonedMs + 1_000);
  onTestFinished(() => void vi.useRealTimers());
  expect(await update()).toEqual(['removed', waits, waits, 'removed']);
  expect([...fetches.running.keys()].sort()).toEqual(['/s/b', '/s/c']);
  expect(fetches.expect('/s/d')).toBe(true);
  node.write('keep', 'a\nb\n');
  expect(await update()).toEqual(['wanted', waits, waits, 'wanted']);
});
