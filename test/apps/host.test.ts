import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { appFindings } from '../../src/agent/problems/apps.ts';
import { missingImageFindings } from '../../src/agent/problems/images.ts';
import { doorTable } from '../../src/apps/host/door-table.ts';
import { instanceFacts } from '../../src/apps/host/instance-facts.ts';
import { probe } from '../../src/apps/host/probe.ts';
import type { ContainerStatus } from '../../src/lithos/tree/status.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';
import { shopWith } from './scheduled.ts';

it('accepts any answer below 500 to a check with the domain of the app', async () => {
  const server = createServer(({ url = '', headers }, answer) => {
    if (url !== '/never') answer.writeHead(headers.host === 'shop.test' ? Number(url.slice(1)) : 500).end();
  }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const result = async (check: string, timeoutMs = 30_000) => {
    const outcome = await probe({ address: '127.0.0.1', port, check, domain: 'shop.test', timeoutMs });
    return outcome.kind === 'passed' ? null : outcome.problem;
  };
  expect(await Promise.all(['/302', '/404', 'tcp', '/503'].map((check) => result(check)))).toEqual([
    null,
    null,
    null,
    'GET /503 answers 503',
  ]);
  expect(await result('/never', 100)).toBe('GET /never does not answer within 0.1 s (limit: check.timeout)');
  server.close();
  expect(await result('tcp')).toBe(`port ${port} fails with ECONNREFUSED`);
});

it.each([
  [{ check: 'auto' }, [], 1_000, {}],
  [{ check: 'auto' }, [], 2_000, { ready: true }],
  [{ check: 'auto', volumes: ['data'] }, [], 2_000, {}],
  [{}, [], 2_000, { detail: 'does not listen on any port', cause: { code: 'no-port' } }],
  [
    { port: 80 },
    ['[::]:81'],
    2_000,
    { detail: 'listens only on [::]:81, and must listen on 0.0.0.0:80', cause: { code: 'wrong-port', subject: '81' } },
  ],
])('describes a process %j that listens on %j after %i ms', (process, listens, nowMs, facts) => {
  const container = { phase: 'running', startedAtMs: 0, lastEnd: null, network: { listens, port: null } };
  expect(
    instanceFacts(
      container as unknown as ContainerStatus,
      { ...processOf('a', process), hasRoutes: true },
      undefined,
      nowMs,
    ),
  ).toEqual(facts);
});

it('says that a start waits for the preparation of a volume', () => {
  const container = { phase: 'starting', knotPid: null, lastEnd: null } as ContainerStatus;
  const detailOf = (volumes: readonly string[]) =>
    instanceFacts(container, { ...processOf('a', { volumes }), hasRoutes: true }, undefined, 0).detail;
  expect([detailOf(['data']), detailOf([])]).toEqual([expect.stringContaining('its volume gets the files'), undefined]);
});

it('avoids a dead host without a leader, resets its connections later, and still admits it', async () => {
  const { state } = await shopWith(releaseOf('a'));
  const tableAt = (nowMs: number) => doorTable(state, 'h1', new Map([['h3', 0]]), nowMs);
  expect([tableAt(0).doors[0]?.remote, tableAt(0).lost]).toEqual([{ '10.0.0.2': 1 }, []]);
  expect(tableAt(2_000)).toMatchObject({ hosts: ['10.0.0.2', '10.0.0.3'], lost: ['10.0.0.3'] });
});

it('lists missing instances as a problem, with the reasons', async () => {
  const { state } = await shopWith(releaseOf('a'), 1, 2 ** 30);
  expect(appFindings({ apps: { host: [], router: [], state } })).toMatchObject([
    {
      kind: 'app-degraded',
      severity: 'warning',
      message: 'shop/web has 1 of 3 instances ready. h1: 256 MiB free of 768 MiB',
    },
  ]);
});

it('lists the image of a serving release as a problem while no available host has it', async () => {
  const { state } = await shopWith(releaseOf('a'));
  const findings = (ready: Record<string, string[]>) =>
    missingImageFindings({ apps: { host: [], router: [], state }, sync: { shares: [], problems: [], ready } });
  expect(findings({ h1: [], h2: ['/apps/shop/a'] })).toEqual([]);
  expect(findings({ h1: ['/apps/shop/b'], h2: ['/apps/wiki/a'] })).toMatchObject([
    { kind: 'image-missing', message: 'shop r1 needs an image that no available host has.' },
  ]);
});
