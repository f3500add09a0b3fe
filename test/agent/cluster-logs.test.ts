import { expect, it } from 'vitest';
import { type ClusterLogsOptions, clusterLogs } from '../../src/agent/logs/cluster-logs.ts';
import { parseLogName } from '../../src/agent/logs/name.ts';

const answer = (text: string) => ({
  lines: [{ time: 1, instance: 'web.0', text }],
  places: {},
  notes: [],
  others: null,
});

/** Asks a cluster in which web2 needs this long to answer. */
function lastLines(host: string | null, busyMs: number) {
  const peers = {
    self: { id: '1', hostname: 'web1' },
    members: () => [{ id: '2', hostname: 'web2', addr: '', liveness: 'alive' }],
  };
  const postJson = async (_addr: string, _path: string, _body: unknown, timeoutMs: number) => {
    if (timeoutMs < busyMs) throw new Error('no answer in time');
    return answer('far');
  };
  const logs = clusterLogs({
    peers,
    http: { postJson },
    own: async () => answer('near'),
  } as unknown as ClusterLogsOptions);
  return logs.last({ text: 'app@shop', name: parseLogName('app@shop')!, lines: 10, since: null, host });
}

it('waits for a busy host only if no other host is asked', async () => {
  expect(await lastLines(null, 5_000)).toMatchObject({ lines: [{ text: 'near' }], notes: [{ host: 'web2' }] });
  expect(await lastLines('web2', 5_000)).toMatchObject({ lines: [{ text: 'far' }], notes: [] });
});

it('does not claim that a container is missing when its host has not answered', async () => {
  expect(await lastLines('web2', 60_000)).toEqual({ error: 'web2: no logs: no answer in time' });
});
