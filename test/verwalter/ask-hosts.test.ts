import { expect, it } from 'vitest';
import { askHosts, valueOrReason } from '../../src/verwalter/ask-hosts.ts';
import type { Member } from '../../src/verwalter/ports.ts';

const member = (hostname: string, more = {}) =>
  ({ id: hostname, hostname, addr: hostname, liveness: 'alive', ...more }) as Member;

it('gives each host a value or the reason for its silence, and sends nothing to a dead one', async () => {
  const members = [
    member('replaced', { id: 'former', addr: 'former', liveness: 'dead' }),
    member('replaced'),
    member('dead', { liveness: 'dead' }),
    member('busy', { liveness: 'suspect' }),
  ];
  const asked: string[] = [];
  const hosts = ['self', 'replaced', 'dead', 'unknown', 'busy'];
  const replies = await askHosts({ self: member('self'), members: () => members }, hosts, {
    own: async () => 1,
    async other({ addr }) {
      asked.push(addr);
      if (addr !== 'replaced') throw new Error('timeout');
      return 2;
    },
  });
  expect(replies.map((reply) => [reply.silence, valueOrReason(reply)])).toEqual([
    [null, 1],
    [null, 2],
    ['lost', 'it is lost'],
    ['lost', 'it is lost'],
    ['failed', 'timeout'],
  ]);
  expect(asked).toEqual(['replaced', 'busy']);
});
