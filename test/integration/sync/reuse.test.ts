import { createCipheriv } from 'node:crypto';
import { statSync, writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { generateKey } from '../../../src/ssh/private-key.ts';
import { keyText } from '../../../src/ssh/public-key.ts';
import { signText } from '../../../src/ssh/signature.ts';
import type { Caller } from '../../../src/sync/channel.ts';
import { Fetch } from '../../../src/sync/mover/fetch.ts';
import { Peers } from '../../../src/sync/mover/peers.ts';
import { Supply } from '../../../src/sync/mover/supply.ts';
import { noCounts, type PieceRequest, type SourceProtocol } from '../../../src/sync/protocols.ts';
import { scanFolder } from '../../../src/sync/push/scan.ts';
import { Sender } from '../../../src/sync/push/sender.ts';
import { grantText } from '../../../src/sync/trust/grant.ts';
import { ci, LocalPlacer } from '../../sync/local-placer.ts';
import { describeTree } from '../../sync/trees.ts';

const MiB = 2 ** 20;
const unsent = new Promise<void>(() => {});

/** Incompressible, and the same in each run. */
function noise(bytes: number, seed = 0): Buffer {
  return createCipheriv('aes-128-ctr', Buffer.alloc(16, seed), Buffer.alloc(16)).update(Buffer.alloc(bytes));
}

function spliced(bytes: Buffer, at: number, removed: number, added: Buffer | string): Buffer {
  return Buffer.concat([bytes.subarray(0, at), Buffer.from(added), bytes.subarray(at + removed)]);
}

type Piece = (request: PieceRequest) => Promise<SourceProtocol['piece'][1]>;

/** Runs a real fetch from one source. `through` stands between them. */
async function transfer(
  node: LocalPlacer,
  files: Parameters<LocalPlacer['tree']>[0],
  path: string,
  { key = ci, through = (piece: Piece) => piece } = {},
) {
  const root = node.tree(files);
  const scan = scanFolder(root, { owners: 'root', latest: null, cacheDir: null });
  const { handlers } = new Sender(scan);
  const piece = through(async (request) => handlers.piece(request, unsent));
  let requests = 0;
  const call = async (method: string, request: PieceRequest) => {
    if (method === 'index') return handlers.index(request, unsent);
    requests += 1;
    return piece(request);
  };
  expect(await node.admit(node.ticket(path, { ...scan }, key))).toMatchObject({ kind: 'accepted' });
  const [counts, peers, stored] = [noCounts(), new Peers(undefined), await node.image(path)];
  const isPlaced = await new Promise<boolean>((resolve) => {
    const end = async (result: boolean) => {
      fetch.cancel();
      resolve(result);
    };
    const blame = peers.blame.bind(peers);
    peers.blame = (...words) => void end(false).then(() => blame(...words));
    const fetch = new Fetch(stored!, {
      placer: node,
      peers,
      counts,
      uploaders: () => new Map([['source', { call } as Caller<SourceProtocol>]]),
      expectsUploader: () => false,
      sources: () => [],
      onPieces() {},
      onEnd: () => end(true),
      onFailure: () => end(false),
    });
    fetch.setElsewhere(Buffer.alloc(0));
  });
  if (isPlaced) expect(describeTree(node.at(path.slice(3)))).toEqual(describeTree(root));
  return { isPlaced, received: counts.bytes_received, reused: counts.bytes_reused, requests, peers };
}

const old = noise(3 * MiB);
const shifted = spliced(old, 1_000, 0, 'a new line');

async function nodeWithOld(path = 'program') {
  const node = new LocalPlacer();
  await node.push(node.tree({ [path]: old }), '/s/old');
  return node;
}

describe('a changed large file', () => {
  it('needs a few kilobytes for four other bytes', async () => {
    const { received, reused } = await transfer(
      await nodeWithOld(),
      { program: spliced(old, MiB, 4, 'four') },
      '/s/new',
    );
    expect(received).toBeLessThan(4_000);
    expect(reused).toBeGreaterThan(old.length - 4_000);
  });

  it('is found after its content has shifted and its name has changed', async () => {
    const node = await nodeWithOld('assets/main-4f2a.js');
    expect((await transfer(node, { 'assets/main-b7c1.js': shifted }, '/s/new')).received).toBeLessThan(15_000);
  });

  it('is found behind a newer image that has other files', async () => {
    const node = await nodeWithOld();
    await node.push(node.tree({ 'data.bin': noise(MiB, 1) }), '/s/database');
    expect((await transfer(node, { program: shifted }, '/s/new')).received).toBeLessThan(15_000);
  });

  it('arrives intact after any edits', async () => {
    const node = new LocalPlacer();
    let content: Buffer = Buffer.concat([noise(300_000), Buffer.alloc(600_000), Buffer.alloc(200_000, 'ab')]);
    await node.push(node.tree({ file: content }), '/s/0');
    const edit = fc.tuple(fc.nat(content.length), fc.nat(40_000), fc.nat(40_000));
    let version = 0;
    for (const edits of await fc.sample(fc.array(edit, { maxLength: 6 }), { seed: 1, numRuns: 6 })) {
      for (const [at, removed, added] of edits) content = spliced(content, at, removed, noise(added, at % 256));
      expect((await transfer(node, { file: content, small: 'text' }, `/s/${++version}`)).isPlaced).toBe(true);
    }
  });

  it('comes from a peer as cheaply as from the uploader', async () => {
    const peer = await nodeWithOld();
    await peer.push(peer.tree({ program: shifted }), '/s/new');
    const counts = noCounts();
    const { piece } = new Supply(peer, () => () => true, counts).handlers();
    const through = (): Piece => async (request) => {
      let onSent = () => {};
      const reply = await piece(
        request,
        new Promise((resolve) => {
          onSent = resolve;
        }),
      );
      const copy = { ...reply, data: Buffer.from(reply.data) };
      onSent();
      return copy;
    };
    expect((await transfer(await nodeWithOld(), { program: shifted }, '/s/new', { through })).isPlaced).toBe(true);
    expect(counts.bytes_sent).toBeGreaterThan(0);
    expect(counts.bytes_sent).toBeLessThan(15_000);
  });

  it('is mostly requested whole if it has nothing of its predecessor', async () => {
    const { requests } = await transfer(await nodeWithOld(), { program: noise(24 * MiB, 2) }, '/s/new');
    expect(requests).toBeLessThan(24 + 2 * 16);
  });
});

describe('reuse trusts nothing:', () => {
  it('a damaged predecessor is not inherited, and the source is not blamed', async () => {
    const node = await nodeWithOld();
    let isDamaged = false;
    const through =
      (piece: Piece): Piece =>
      (request) => {
        // The first search has read the file.
        if (request.found?.length === 1 && !isDamaged) writeFileSync(node.at('old/program'), noise(old.length, 3));
        isDamaged ||= request.found?.length === 1;
        return piece(request);
      };
    const scattered = Buffer.from(shifted);
    for (let at = 0; at < scattered.length; at += 50_000) scattered.write('edit', at);
    expect((await transfer(node, { program: scattered }, '/s/new', { through })).isPlaced).toBe(true);
  });

  it.each<[string, (data: Buffer) => Buffer]>([
    ['end within an entry', (data) => data.subarray(1)],
    ['describe more than a piece', () => Buffer.alloc(8_000, 0xff)],
    ['are empty', () => Buffer.alloc(0)],
    ['have other content', (data) => Buffer.from(data).fill(7, 0, 4)],
  ])('excerpts that %s only cause a request for the whole piece', async (_, change) => {
    const through =
      (piece: Piece): Piece =>
      async (request) => {
        const reply = await piece(request);
        return reply.isExcerpt ? { ...reply, data: change(reply.data) } : reply;
      };
    const { isPlaced, received } = await transfer(await nodeWithOld(), { program: shifted }, '/s/new', { through });
    expect([isPlaced, received > old.length]).toEqual([true, true]);
  });

  it('a source whose whole pieces are wrong too is blamed', async () => {
    const through =
      (piece: Piece): Piece =>
      async (request) => {
        const reply = await piece(request);
        return { ...reply, data: Buffer.from(reply.data).fill(7, 0, 4) };
      };
    const { isPlaced, peers } = await transfer(await nodeWithOld(), { program: shifted }, '/s/new', { through });
    expect([isPlaced, peers.isTrusted('source')]).toEqual([false, false]);
  });
});

it('someone who may upload only to one folder learns nothing about the others', async () => {
  const node = new LocalPlacer('num-levels: 2');
  const [master, anna] = [generateKey(), generateKey()];
  node.write('sync/master.key', master.line);
  const grant = { cluster: 'one', name: 'anna', holder: keyText(anna.publicKey), paths: ['/s/shop'], time: node.nowMs };
  node.grants = [signText(grantText(grant), master)];
  const secret = noise(MiB);
  const edited = spliced(secret, 10, 0, 'edit');
  await transfer(node, { secret, pin: '1234' }, '/s/bank/1');
  const guess = await transfer(node, { secret, edited, pin: '1234', planted: '5678' }, '/s/shop/1', { key: anna });
  expect([guess.reused, guess.received]).toEqual([0, secret.length + edited.length + 8]);
  await transfer(node, { planted: '5678' }, '/s/bank/2');
  expect(['pin', 'planted'].map((name) => statSync(node.at(`shop/1/${name}`)).nlink)).toEqual([1, 1]);
  // Her own images serve as before, and so do all images for a key of the whole share.
  const next = await transfer(node, { secret: spliced(secret, 99, 0, 'next') }, '/s/shop/2', { key: anna });
  expect(next.received).toBeLessThan(10_000);
  expect((await transfer(node, { pin: '1234' }, '/s/blog/1')).received).toBe(0);
});
