import { Duplex } from 'node:stream';
import { afterEach, expect, it, vi } from 'vitest';
import { Channel } from '../../src/sync/channel.ts';

type Echo = { readonly ask: [{ readonly hangs: boolean }, object] };

afterEach(() => void vi.useRealTimers());

it('a channel has a timer only while a call waits, and still ends a late call', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] });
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
