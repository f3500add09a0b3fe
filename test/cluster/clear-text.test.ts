import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { splitAddr } from '../../src/base/address.ts';
import { createClearText } from '../../src/cluster/clear-text.ts';
import type { Cluster } from '../../src/cluster/shell.ts';
import { createSeal } from '../../src/cluster/wire/authenticate.ts';
import { encode } from '../../src/cluster/wire/encode.ts';
import { until } from '../support/until.ts';
import { clusterKey, idOf, type Nodes, testNodes } from './nodes.ts';

describe('the permission for clear text', () => {
  const addr = '192.0.2.1:8379';
  const body = Uint8Array.of(1);

  function asking(answer: () => Promise<boolean>) {
    const seen = { nowMs: 0, questions: 0, resent: [] as Uint8Array[] };
    const clearText = createClearText({
      isOld() {
        seen.questions += 1;
        return answer();
      },
      resend: (_addr, each) => seen.resent.push(each),
      failed: () => {},
      nowMs: () => seen.nowMs,
    });
    return { seen, clearText };
  }

  test('starts with the answer of the agent, and covers what was sent while it was asked', async () => {
    const { seen, clearText } = asking(async () => true);
    clearText.suspect(addr);
    expect(clearText.isNeeded(addr, body)).toBe(false);
    await turn();
    expect([seen.resent, clearText.isNeeded(addr, body), clearText.addresses()]).toEqual([[body], true, [addr]]);
  });

  test('ends with an encrypted datagram, also one that overtakes the answer', async () => {
    const { seen, clearText } = asking(async () => true);
    clearText.suspect(addr);
    clearText.isNeeded(addr, body);
    clearText.encrypts(addr);
    await turn();
    expect([seen.resent, clearText.isNeeded(addr, body)]).toEqual([[], false]);
  });

  test('is renewed twice a minute, and lapses if the agent stops to answer', async () => {
    let isBlocked = false;
    const { seen, clearText } = asking(async () => (isBlocked ? Promise.reject(new Error('timeout')) : true));
    const pass = async (seconds: number): Promise<void> => {
      for (let second = 0; second < seconds; second++) {
        clearText.suspect(addr);
        await turn();
        expect(clearText.isNeeded(addr, body) || isBlocked).toBe(true);
        seen.nowMs += 1_000;
      }
    };
    await pass(300);
    expect(seen.questions).toBe(10);
    isBlocked = true;
    await pass(120);
    expect(clearText.addresses()).toEqual([]);
  });

  test('a flood of signs causes one question', async () => {
    const { seen, clearText } = asking(async () => false);
    for (let count = 0; count < 100; count++) {
      clearText.suspect(addr);
      await turn();
    }
    expect(seen.questions).toBe(1);
  });
});

describe('a host that receives a ping in clear text', () => {
  let nodes: Nodes;
  let socket: Socket;
  let received: Buffer[];
  beforeEach(async () => {
    nodes = testNodes();
    received = [];
    socket = createSocket('udp4').on('message', (bytes) => received.push(bytes));
    await once(socket.bind(0, '127.0.0.9'), 'listening');
  });
  afterEach(async () => {
    socket.close();
    await nodes.stop();
  });

  const readable = (): readonly Buffer[] => received.filter((bytes) => bytes.includes('node1'));

  function ping(node: Cluster): string {
    const addr = `127.0.0.9:${socket.address().port}`;
    const me = { ...node.gossipView().self, id: idOf(9), addr, hostname: 'old', name: 'old', version: '0.2.0' };
    const message = { kind: 'ping', seq: 1, target: null, news: [] } as const;
    const packet = { channel: 'gossip', me, report: { peers: 0, scanMs: null }, message } as const;
    const encoded = encode({ sender: me.id, life: 1, counter: 1, packet });
    const to = splitAddr(node.self.addr);
    if (encoded.kind !== 'body' || to === null) throw new Error('no ping');
    socket.send(createSeal('test', [clusterKey]).sign(encoded.body), to.port, to.host);
    return addr;
  }

  test('answers in clear text if the agent there confirms that it is old', async () => {
    const node = await nodes.start(1, { isOld: async () => true });
    const addr = ping(node);
    await until(() => readable().length > 0, { what: 'a readable answer' });
    expect(node.encryption()).toEqual({ encrypted: true, unencrypted: [{ addr, hostname: 'old', version: '0.2.0' }] });
  });

  test.each([
    ['has been upgraded', async () => false],
    ['does not exist', () => Promise.reject(new Error('no signed answer'))],
  ])('sends nothing readable if the ping is replayed and the agent %s', async (_, isOld) => {
    const node = await nodes.start(1, { isOld });
    ping(node);
    await until(() => received.length >= 5, { what: 'the answer and more packets' });
    expect([readable(), node.encryption().unencrypted]).toEqual([[], []]);
  });
});
