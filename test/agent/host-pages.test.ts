import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { isRelayed } from '../../src/agent/host-pages/paths.ts';
import { agentPath, pageHref, splitPath } from '../../web/src/navigation/shown-host.ts';
import { until } from '../support/until.ts';
import { startAgents, type TestAgents, token } from '../web/agents.ts';

describe('addresses of the pages of another host', () => {
  it('keep the host for its own pages and data only', () => {
    expect(splitPath('/on/web2/local/status')).toEqual({ host: 'web2', path: '/local/status' });
    expect(pageHref('/local/cgroups?name=a', 'web2')).toBe('/on/web2/local/cgroups?name=a');
    for (const href of ['/', '/app?name=shop', '/on/web3/why']) expect(pageHref(href, 'web2')).toBe(href);
    expect(agentPath('/v1/top?by=cpu', 'GET', 'web2')).toBe('/v1/hosts/web2/v1/top?by=cpu');
    expect(agentPath('/v1/wait_action', 'POST', 'web2')).toBe('/v1/wait_action');
  });
});

describe('the relay to other hosts', () => {
  let agents: TestAgents;
  const ask = (path: string, init: RequestInit = {}) =>
    fetch(`${agents.all[0]!.origin}/v1/hosts/${path}`, {
      ...init,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json', ...init.headers },
    });
  const stream = (path: string, query = `?token=${token}`) => {
    const socket = new WebSocket(`${agents.all[0]!.origin.replace('http', 'ws')}/v1/hosts/${path}${query}`);
    const seen = { messages: [] as Record<string, unknown>[], closed: null as string | null };
    socket.on('message', (data) => seen.messages.push(JSON.parse(String(data))));
    socket.on('close', (_code, reason) => (seen.closed = String(reason)));
    return { socket, seen };
  };
  const rules = {
    up: { series: { source: 'Fine', condition: ['Eq', 'metric', 'uptime'] }, extract: ['Tip'], functions: [] },
  };

  beforeAll(async () => {
    agents = await startAgents(['first', 'second']);
  });
  afterAll(() => agents?.stop());

  it('passes on only routes that every reader may ask', async () => {
    const { routes } = (await agents.all[0]!.get('/v1')) as {
      routes: { method: 'GET' | 'POST'; path: string; access: string }[];
    };
    const relayed = routes.filter(({ method, path }) => isRelayed(method, path));
    expect(relayed.length).toBeGreaterThan(25);
    expect(relayed.filter(({ access }) => access !== 'read')).toEqual([]);
    expect((await ask('second/v1/peer/records', { method: 'POST', body: '{}' })).status).toBe(404);
    expect((await ask('second/v1/log/..%2F..%2Fpeer%2Frecords')).status).toBe(404);
  });

  it('gives the answers and refusals of the other host', async () => {
    expect(await (await ask('second/status')).json()).toMatchObject({ hostname: 'second' });
    expect(await (await ask('first/status')).json()).toMatchObject({ hostname: 'first' });
    const answer = await ask('second/query', { method: 'POST', body: JSON.stringify({ rules }) });
    const body = await answer.json();
    expect(body, JSON.stringify(body)).toHaveProperty('values.up');
    const refusal = await ask('second/v1/metrics?pattern=(');
    expect([refusal.status, await refusal.text()]).toEqual([400, expect.stringContaining('pattern')]);
  });

  it('needs a token, and contacts only members', async () => {
    expect((await fetch(`${agents.all[0]!.origin}/v1/hosts/second/status`)).status).toBe(401);
    const unknown = await ask(`${new URL(agents.all[1]!.origin).host}/status`);
    expect([unknown.status, await unknown.text()]).toEqual([404, expect.stringContaining('the cluster has no host')]);
    const { seen } = stream('second/v1/live', '');
    await until(async () => seen.closed !== null, { what: 'the stream is refused' });
    expect(seen).toEqual({ messages: [], closed: 'log in to see the pages of other hosts' });
  });

  it('passes on streams until the host is lost', async () => {
    const { socket, seen } = stream('second/v1/stream');
    socket.on('open', () => socket.send(JSON.stringify({ rules })));
    const live = stream('second/v1/live').seen;
    await until(async () => seen.messages.length >= 2 && live.messages.length >= 1, { what: 'messages arrive' });
    expect(seen.messages[0]).toHaveProperty('values.up');
    expect(live.messages[0]).toMatchObject({ self: '2'.padStart(32, '0') });
    await agents.all[1]!.kill();
    await until(async () => seen.closed !== null, { what: 'the stream ends' });
    // A URL that no test has asked for, because equal requests share one answer until the next scan.
    expect((await ask('second/all_peers')).status).toBe(502);
  });
});
