import { describe, expect, it } from 'vitest';
import { dataOf, maxBlockBytes, type Packet } from '../../src/agent/exec/messages.ts';
import { type ProgramEvents, programOver } from '../../src/agent/exec/program.ts';
import { Relay } from '../../src/agent/exec/relay.ts';
import { bulkBytes, maxWindowBytes, windowBytes } from '../../src/agent/exec/window.ts';
import { type Frame, frameReader } from '../../src/lithos/instance/exec-frames.ts';

const knotBlock = 16 * 1024;
const frame = (kind: string, payload: Buffer | string): Frame => ({ kind, payload: Buffer.from(payload) });

function relayOf(offered: number | null = maxWindowBytes, kind = 'o') {
  const seen = { toKnot: [] as Frame[], toClient: [] as Packet[], isEnded: false, isFlooded: false, nowMs: 0 };
  const read = frameReader();
  const timers: (() => void)[] = [];
  const wait = (): void => timers.splice(0).forEach((act) => void act());
  const relay = new Relay(
    {
      toKnot: (bytes) => seen.toKnot.push(...read(bytes)),
      toClient: (packet) => seen.toClient.push(packet),
      ended: () => Object.assign(seen, { isEnded: true }),
      flooded: () => Object.assign(seen, { isFlooded: true }),
      nowMs: () => seen.nowMs,
      after: (_ms, act) => timers.push(act),
    },
    offered,
  );
  let room = windowBytes;
  /** A program with endless output writes what the knot may send. Returns its size. */
  const write = (): number => {
    for (let bytes = 0; ; bytes += knotBlock) {
      for (const { payload } of seen.toKnot.splice(0)) room += Number(payload);
      if (room <= 0) return bytes;
      room -= knotBlock;
      relay.fromKnot([frame(kind, Buffer.alloc(knotBlock))]);
    }
  };
  let untaken = 0;
  /** The client takes at most `bytes` in each round trip of 50 ms. Returns what is under way at the end. */
  const run = (trips: number, bytes: number): number => {
    for (let trip = 0; trip < trips; trip++) {
      const taken = Math.min(untaken, bytes);
      seen.nowMs += 50;
      relay.fromClient({ taken });
      untaken += write() - taken;
    }
    return untaken;
  };
  return { relay, seen, run, wait };
}

describe('the output of a program', () => {
  it('fills a fast link within a few round trips, and no more than the largest window', () => {
    const { run } = relayOf();
    expect([run(7, Number.POSITIVE_INFINITY), run(2, Number.POSITIVE_INFINITY)]).toEqual([
      maxWindowBytes,
      maxWindowBytes,
    ]);
  });

  it('has half a second of a slow reader under way, also after a fast start', () => {
    const { run } = relayOf();
    run(7, Number.POSITIVE_INFINITY);
    expect(run(600, 10_000)).toBeLessThan(windowBytes + 110_000 + knotBlock);
  });

  it('keeps the small window and JSON for a client that does not ask for bulk', () => {
    const { relay, run, seen } = relayOf(null);
    relay.begin();
    expect(run(20, Number.POSITIVE_INFINITY)).toBe(windowBytes);
    expect(seen.toClient.every((packet) => `${packet}`.startsWith('{"stdout"'))).toBe(true);
  });

  it('keeps the small window if no larger one is offered', () => {
    const { relay, run, seen } = relayOf(windowBytes);
    relay.begin();
    expect([seen.toClient[0], run(20, Number.POSITIVE_INFINITY)]).toEqual([`{"window":${windowBytes}}`, windowBytes]);
  });

  it('fits into the backlog of a socket if a full window has only errors', () => {
    const { run, seen } = relayOf(maxWindowBytes, 'e');
    run(7, Number.POSITIVE_INFINITY);
    seen.toClient.length = 0;
    expect(run(1, Number.POSITIVE_INFINITY)).toBe(maxWindowBytes);
    expect(seen.toClient.join('').length).toBeGreaterThan(maxWindowBytes);
    expect(seen.toClient.join('').length).toBeLessThan(bulkBytes);
  });

  it('keeps its order with the errors', () => {
    const { relay, seen } = relayOf();
    relay.fromKnot([frame('o', 'a'), frame('o', 'b'), frame('e', 'c'), frame('o', 'd'), frame('x', 'exit 0')]);
    expect(seen.toClient.map(String)).toEqual([
      '\0ab',
      '{"stderr":"Yw=="}',
      '\0d',
      '{"exit":{"code":0,"signal":null}}',
    ]);
  });

  it('is collected for a moment', () => {
    const { relay, seen, wait } = relayOf();
    for (const text of ['a', 'b']) relay.fromKnot([frame('o', text)]);
    expect(seen.toClient).toEqual([]);
    wait();
    expect(seen.toClient.map(String)).toEqual(['\0ab']);
  });

  it('reaches the client before the connection closes', () => {
    const { relay, run, seen } = relayOf();
    const untaken = run(7, Number.POSITIVE_INFINITY);
    relay.fromKnot([frame('x', 'exit 0')]);
    expect([relay.isComplete, seen.isEnded]).toEqual([true, false]);
    relay.fromClient({ taken: untaken - windowBytes });
    expect([seen.toClient.at(-1), seen.isEnded]).toEqual(['{"exit":{"code":0,"signal":null}}', true]);
  });
});

describe('the input of a program', () => {
  const sizes = (frames: readonly Frame[]) => frames.map(({ kind, payload }) => `${kind}${payload.length}`);

  it('waits for the window of the knot, its end too, but a signal does not', () => {
    const { relay, seen, wait } = relayOf();
    for (let block = 0; block < 3; block++) relay.fromClient(Buffer.alloc(60_000));
    relay.fromClient({ stdin: '' });
    relay.fromClient({ signal: 2 });
    expect(sizes(seen.toKnot.splice(0))).toEqual(['i60000', 'i60000', 'k1']);
    relay.fromKnot([frame('a', '30000'), frame('a', '30000')]);
    wait();
    expect([sizes(seen.toKnot), seen.toClient]).toEqual([['i60000', 'i0'], ['{"taken":60000}']]);
  });

  // The knot takes its own window, and the relay keeps the offered one, or 4096 blocks.
  it.each([
    [maxWindowBytes, 1, windowBytes + 4096],
    [maxWindowBytes, maxBlockBytes, 2 + 65],
    [windowBytes, maxBlockBytes, 2 + 2],
    [null, 8192, 16 + 16],
  ])('is refused beyond the window %s, in blocks of %i bytes', (offered, bytes, expected) => {
    const { relay, seen } = relayOf(offered);
    let sent = 0;
    for (; !seen.isFlooded && sent < 2 * expected; sent++) relay.fromClient(Buffer.alloc(bytes));
    expect(sent).toBe(expected + 1);
  });

  it.each([
    ['without bulk', false, windowBytes],
    ['that offers a window', true, maxWindowBytes],
  ])('follows a host %s', async (_, offers, limit) => {
    let events = undefined as unknown as ProgramEvents;
    const input = Buffer.alloc(3 * maxWindowBytes, 'abcdefg');
    const received: Buffer[] = [];
    let [untaken, most, hasBlocks] = [0, 0, false];
    const send = (packet: Packet): void => {
      const isText = typeof packet === 'string';
      const data = isText ? Buffer.from(JSON.parse(packet).stdin ?? '', 'base64') : dataOf(packet);
      received.push(data);
      hasBlocks ||= !isText;
      untaken += data.length;
      most = Math.max(most, untaken);
    };
    const program = programOver(
      (given) => {
        events = given;
        return { send, close() {} };
      },
      ['cat'],
    );
    events.opened();
    if (offers) events.received(JSON.stringify({ window: maxWindowBytes }));
    const reader = setInterval(() => {
      events.received(JSON.stringify({ taken: untaken }));
      untaken = 0;
    });
    await program.feed(
      (async function* () {
        yield input;
      })(),
    );
    clearInterval(reader);
    expect([Buffer.concat(received).equals(input), hasBlocks]).toEqual([true, offers]);
    expect(most).toBeLessThanOrEqual(limit);
    expect(most).toBeGreaterThan(limit / 4);
  });
});
