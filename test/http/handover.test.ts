import { describe, expect, test } from 'vitest';
import { givenFds, handover } from '../../src/http/backends/handover.ts';

describe('sockets of the previous process', () => {
  test('are those that systemd passes to this process with the name for HTTP', () => {
    const env = { LISTEN_PID: '7', LISTEN_FDS: '3', LISTEN_FDNAMES: 'http:stored:http' };
    expect(givenFds(env, 7)).toEqual([3, 5]);
    expect(givenFds(env, 8)).toEqual([]);
    expect(givenFds({ LISTEN_PID: '7', LISTEN_FDS: '1' }, 7)).toEqual([]);
    expect(givenFds({}, 7)).toEqual([]);
  });

  test('are ignored if systemd stores none, without a message', () => {
    const reports: string[] = [];
    for (const env of [{}, { NOTIFY_SOCKET: '/nowhere' }, { NOTIFY_SOCKET: '/nowhere', FDSTORE: '0' }]) {
      const nobody = handover(env, process.pid, (what) => reports.push(what));
      expect(nobody.take('127.0.0.1', 1)).toBeNull();
      nobody.keep(1);
    }
    expect(reports).toEqual([]);
  });

  test('are reported if they cannot be passed to systemd', () => {
    const reports: string[] = [];
    const env = { NOTIFY_SOCKET: '/nowhere/notify', FDSTORE: '8' };
    handover(env, process.pid, (what, error) => reports.push(`${what}: ${error}`)).keep(1);
    expect(reports).toEqual([expect.stringMatching(/during a restart: .*\/nowhere\/notify: No such file/)]);
  });
});
