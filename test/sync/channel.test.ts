import { Duplex } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { Channel, Misbehaviour, type Protocol } from '../../src/sync/channel.ts';
import { gateMessages, peerMessages } from '../../src/sync/messages.ts';

type Echo = { readonly ask: [{ readonly hangs: boolean }, object] };

function connected(): readonly [Duplex, Duplex] {
  const end = (other: () => Duplex): Duplex =>
    new Duplex({
      read() {},
      write(bytes, _, done) {
        other().push(bytes);
        done();
      },
    });
  const near: Duplex = end(() => far);
  const far: Duplex = end(() => near);
  return [near, far];
}

afterEach(() => void vi.useRealTimers());

it('a channel has a timer only while a call waits, and still ends a late call', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
  const [near, far] = connected();
  const channel = new Channel<Echo>(near, {}, { maxBytes: 1_000 });
  const ask = ({ hangs }: Echo['ask'][0]) => (hangs ? new Promise<object>(() => {}) : {});
  new Channel<Echo, Echo>(far, { ask }, { maxBytes: 1_000 });
  await channel.call('ask', { hangs: false });
  vi.advanceTimersByTime(1_000);
  expect(vi.getTimerCount()).toBe(0);
  const late = channel.call('ask', { hangs: true }, { timeoutMs: 1_500 });
  vi.advanceTimersByTime(2_000);
  await expect(late).rejects.toThrow('no complete answer within 2 s');
});

it('an invalid request fails without reaching its handler, and the channel stays usable', async () => {
  const [near, far] = connected();
  const tickets = vi.fn(() => ({ tickets: [] }));
  new Channel<Protocol, Protocol>(far, { tickets }, { messages: peerMessages, maxBytes: 1_000 });
  const channel = new Channel<Protocol>(near, {}, { maxBytes: 1_000 });
  await expect(channel.call('tickets', { share: 7 })).rejects.toThrow('share: expected string');
  expect(tickets).not.toHaveBeenCalled();
  expect(await channel.call('tickets', { share: 'apps', ofLaterVersion: true })).toEqual({ tickets: [] });
});

it('an invalid reply rejects only its call', async () => {
  const [near, far] = connected();
  const refusal = { kind: 'refused', error: 'no', code: 'forbidden' };
  new Channel<Protocol, Protocol>(far, { progress: () => ({ nodes: 3 }), submit: () => refusal }, { maxBytes: 1_000 });
  const channel = new Channel<Protocol>(near, {}, { messages: gateMessages, maxBytes: 1_000 });
  await expect(channel.call('progress', {})).rejects.toBeInstanceOf(Misbehaviour);
  expect(await channel.call('submit', {})).toEqual(refusal);
});
