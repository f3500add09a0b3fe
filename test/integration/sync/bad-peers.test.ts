import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer } from 'node:tls';
import { deflateSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { timingOf } from '../../../src/cluster/network-timing.ts';
import { startCluster } from '../../../src/cluster/shell.ts';
import { tlsServerOptions } from '../../../src/http/peers/peer-tls.ts';
import type { Transfers } from '../../../src/sync/api.ts';
import { Channel, type Handlers } from '../../../src/sync/channel.ts';
import type { Nothing, PeerProtocol } from '../../../src/sync/protocols.ts';
import { patientNetwork } from '../../support/timing.ts';
import { cannotSync, ends, eventually, Nodes } from '../../sync/nodes.ts';

it.skipIf(cannotSync('peers that send wrong data'))(
  'images complete and peers are named that send a wrong index, wrong bytes, nothing, or a byte per second',
  async () => {
    const nodes = await Nodes.create(2);
    onTestFinished(() => nodes.end());
    nodes.share('images');
    // The honest source is slow, so that node 2 also asks the others.
    await nodes.start(nodes.all, ['--sync-up', '4M']);
    const port = Number(nodes.addr(1).split(':')[1]);
    const keys = [nodes.clusterKey];
    const none = () => Promise.reject(new Error('not here'));
    const kinds = ['index', 'bytes', 'silent', 'trickle'];
    for (const [index, kind] of kinds.entries()) {
      const host = nodes.ip(3 + index);
      const server = createServer(tlsServerOptions(keys), (socket) => {
        const handlers: Handlers<PeerProtocol> = {
          catalog: () => ({ shares: [], ready: [] }),
          tickets: none,
          announce: none,
          invite: none,
          wake: none,
          report: () => ({ image: null, pieces: '' }),
          index: kind === 'index' ? () => ({ data: deflateSync('stellwerk-index 2\nd 0755 0 0 0 "/"\n') }) : none,
          offer: kind === 'index' ? none : () => sleep(20, { pieces: [-1, 1e9, ...Array(24).keys()] }),
          async piece() {
            if (kind === 'bytes') return { data: randomBytes(2 ** 20) };
            while (!(await sleep(1_000, socket.destroyed))) if (kind === 'trickle') socket.write('\0');
            return none();
          },
        };
        void new Channel<Nothing, PeerProtocol>(socket, handlers, { maxBytes: 1e6 });
      }).listen(port + 3, host);
      const member = await startCluster({
        host,
        port,
        keys,
        machineId: String(index + 3).repeat(32),
        hostname: kind,
        name: kind,
        clusterName: 'default',
        join: [nodes.addr(1)],
        ...timingOf(patientNetwork),
        allowMinority: false,
        storageDir: null,
        log() {},
      });
      member.announceSync(`${(port + 3).toString(16)}${'f'.repeat(12)}`);
      onTestFinished(() => server.close() && member.stop());
    }
    for (const node of nodes.all)
      await eventually(async () =>
        expect((await nodes.get<{ nodes: string[] }>(node, '/v1/sync')).nodes).toHaveLength(6),
      );
    const named = new Map<string, string>();
    const look = async () => {
      for (const node of nodes.all)
        for (const { host, reason } of (await nodes.get<Transfers>(node, '/v1/sync/transfers')).offenders)
          named.set(host, reason);
      return named.size;
    };
    const root = nodes.tree({ file: 24 * 2 ** 20 });
    await Promise.all([
      ends(nodes.push(root, '/images/a'), 0, /ready on 2 of 2/),
      eventually(async () => {
        await look();
        expect([...named.keys()]).toEqual(expect.arrayContaining(kinds.slice(1)));
      }),
    ]);
    nodes.expectCopies(root, '/images/a');
    // Nodes ask random peers for an index.
    for (let round = 0; round < 40 && (await look()) < kinds.length; round++)
      await ends(nodes.push(nodes.tree({ [round]: '' }), `/images/${round}`), 0);
    expect(Object.fromEntries(named)).toEqual({
      index: expect.stringContaining('wrong index'),
      bytes: expect.stringContaining('wrong bytes'),
      silent: expect.stringContaining('no complete answer'),
      trickle: expect.stringMatching(/no complete answer|invalid message/),
    });
  },
  180_000,
);
