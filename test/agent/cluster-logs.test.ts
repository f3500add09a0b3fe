import { expect, it } from 'vitest';
import { asking } from '../../src/agent/http-threads/asking.ts';
import { type ClusterLogsOptions, clusterLogs } from '../../src/agent/logs/cluster-logs.ts';
import { parseLogName } from '../../src/agent/logs/name.ts';
import type { HttpRequest } from '../../src/http/route.ts';
import { urgentParameter } from '../../src/http/urgent.ts';

const peerLogsPath = '/v1/peer/logs';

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
  expect(await lastLines('web2', 60_000)).toEqual({ error: 'web2: no logs: no answer in time', isUnanswered: true });
});

it('passes a single request for a log to a busy control loop at once, but not those of followers', async () => {
  const sent: string[] = [];
  const front = asking({
    ...{ atOnce: 1, share: 0.25, elsewhere: 10, max: 10, longestWaitMs: 10_000, maxKeptBytes: 0 },
    post: (message) => message.kind === 'ask' && sent.push(message.request.principal),
  });
  const route = front.route({ method: 'POST', path: peerLogsPath, access: 'read', summary: '' }, 0, { shared: false });
  const arrive = (principal: string, target: string): Promise<never> => {
    const { pathname: path, searchParams: query } = new URL(target, 'http://web2');
    void route.handle({ method: 'POST', path, query, principal } as HttpRequest);
    return new Promise(() => {});
  };
  const logs = clusterLogs({
    peers: { self: { id: '1', hostname: 'web1' }, members: () => [{ id: '2', hostname: 'web2', liveness: 'alive' }] },
    http: { postJson: (_addr: string, target: string) => arrive('cluster', target) },
  } as unknown as ClusterLogsOptions);
  const question = { text: 'app@shop', name: parseLogName('app@shop')!, lines: 10, since: null, host: 'web2' };

  // The first reader occupies the queue, and the second one may not pass it.
  for (const reader of ['first', 'second']) void arrive(reader, `${peerLogsPath}?${urgentParameter}`);
  logs.follow(question, { send() {}, refuse() {}, isBusy: () => false })();
  expect(sent).toEqual(['first']);
  void logs.last(question);
  expect(sent).toEqual(['first', 'cluster']);
});
