import { expect, it } from 'vitest';
import { askHosts, valueOrReason } from '../../src/verwalter/ask-hosts.ts';
import type { Member } from '../../src/verwalter/ports.ts';

const member = (hostname: string, more = {}) =>
  ({ id: hostname, hostname, addr: hostname, liveness: 'alive', version: '0.4.0', ...more }) as Member;

it('gives each host a value or the reason for its silence, and sends nothing to a dead one', async () => {
  const members = [
    member('replaced', { id: 'former', addr: 'former', liveness: 'dead' }),
    member('replaced'),
    member('dead', { liveness: 'dead' }),
    member('busy', { liveness: 'suspect' }),
    member('old', { version: '0.1.0' }),
  ];
  const asked: string[] = [];
  const hosts = ['self', 'replaced', 'dead', 'unknown', 'busy', 'old'];
  const replies = await askHosts({ self: member('self'), members: () => members }, hosts, {
    own: async () => 1,
    async other({ addr }) {
      asked.push(addr);
      if (addr !== 'replaced') throw new Error('timeout');
      return 2;
    },
    needs: 'snapshots',
  });
  expect(replies.map((reply) => [reply.silence, valueOrReason(reply)])).toEqual([
    [null, 1],
    [null, 2],
    ['lost', 'it is lost'],
    ['lost', 'it is lost'],
    ['failed', 'timeout'],
    ['failed', expect.stringMatching(/^its agent .*version/)],
  ]);
  expect(asked).toEqual(['replaced', 'busy', 'old']);
});
