import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { NodeReport } from '../../src/agent/overview/api.ts';
import { askReport } from '../../src/agent/overview/node-report.ts';
import { collectOverview, type OverviewSources } from '../../src/agent/overview/overview.ts';
import type { Leadership, Member } from '../../src/verwalter/ports.ts';

function report(id: string, hostname: string): NodeReport {
  return {
    id,
    hostname,
    version: '1',
    scanMs: 1,
    cpuShare: 0.5,
    memoryUsedBytes: 1,
    memoryTotalBytes: 2,
    scheduleHash: 'h',
    renderedHash: 'h',
    scheduleTimestamp: 1,
    failedRoles: [],
    sandboxes: {},
    errors: [],
    treeRunning: true,
    held: null,
    containers: [],
    problems: [],
  };
}

function member(id: string, hostname: string, liveness: Member['liveness'] = 'alive'): Member {
  return { id, hostname, addr: `${hostname}:1`, liveness } as Member;
}

function sources(members: readonly Member[], leadership: Leadership, answers: Set<string>): OverviewSources {
  return {
    clusterName: 'test',
    version: '1',
    peers: {
      self: { id: 'b', addr: 'node2:1', hostname: 'node2', name: 'node2' },
      members: () => members,
      leadership: () => leadership,
    },
    schedule: () => null,
    ownReport: async () => report('b', 'node2'),
    async reportOf({ addr }) {
      const hostname = addr.split(':')[0] ?? '';
      if (!answers.has(hostname)) throw new Error('no answer');
      return report(members.find((each) => each.hostname === hostname)?.id ?? '', hostname);
    },
    lastAnswers: new Map(),
    problems: () => [],
  };
}

describe('overview', () => {
  it('shows all nodes by name, and who leads', async () => {
    const leadership: Leadership = { role: 'follower', epoch: 3, leaderId: 'a', schedule: null };
    const overview = await collectOverview(sources([member('a', 'node1')], leadership, new Set(['node1'])));
    expect(overview).toMatchObject({ self: 'b', leaderId: 'a', epoch: 3 });
    expect(overview.nodes.map(({ hostname, leader, reachable }) => [hostname, leader, reachable])).toEqual([
      ['node1', true, true],
      ['node2', false, true],
    ]);
  });

  it('shows a host that does not answer as it was when it last did', async () => {
    const answers = new Set(['node1']);
    const members = [member('a', 'node1'), member('c', 'node3', 'dead')];
    const all = sources(members, { role: 'leader', epoch: 1 }, answers);
    await collectOverview(all);
    answers.clear();
    const { nodes, leaderId } = await collectOverview(all);
    expect(leaderId).toBe('b');
    expect(nodes[0]).toMatchObject({ hostname: 'node1', reachable: false, cpuShare: 0.5, treeRunning: true });
    expect(nodes[2]).toMatchObject({ hostname: 'node3', reachable: false, cpuShare: null, liveness: 'dead' });
  });

  it('does not take the answer of a reinstalled host for that of its former self', async () => {
    const all = sources([member('old', 'node1'), member('new', 'node1')], { role: 'leader', epoch: 1 }, new Set());
    const http = { getJson: async () => JSON.parse(JSON.stringify(report('new', 'node1'))) };
    const { nodes } = await collectOverview({ ...all, reportOf: (asked) => askReport(http, asked, 1_000) });
    const reached = Object.fromEntries(nodes.map(({ id, reachable }) => [id, reachable]));
    expect(reached).toEqual({ old: false, new: true, b: true });
  });

  it('counts no containers of a dead node', async () => {
    const containers = [{ name: 'shop/web.0', phase: 'running' }] as unknown as NodeReport['containers'];
    const base = sources([member('a', 'node1')], { role: 'leader', epoch: 1 }, new Set(['node1']));
    await collectOverview({
      ...base,
      reportOf: async (asked) => ({ ...(await base.reportOf(asked)), containers }),
    });
    const peers = { ...base.peers, members: () => [member('a', 'node1', 'dead')] };
    const { nodes } = await collectOverview({ ...base, peers });
    expect(nodes[0]).toMatchObject({ hostname: 'node1', containers: [], lastContainers: containers, cpuShare: null });
  });

  it('waits for a busy agent, but not for a silent one, whose late answer counts for the next overview', async () => {
    const all = sources([member('a', 'node1', 'suspect')], { role: 'leader', epoch: 1 }, new Set(['node1']));
    const isReached = async (reportOf: OverviewSources['reportOf']) =>
      (await collectOverview({ ...all, reportOf })).nodes[0]?.reachable;
    const slowly: OverviewSources['reportOf'] = (asked) => sleep(1_100).then(() => all.reportOf(asked));
    expect(await isReached(() => Promise.reject(new Error('refused')))).toBe(false);
    expect(await isReached(slowly)).toBe(true);
    expect(await isReached(() => slowly(member('x', 'nobody')))).toBe(false);
    let answer = (_: NodeReport) => {};
    const late = new Promise<NodeReport>((resolve) => {
      answer = resolve;
    });
    expect(await isReached(() => late)).toBe(false);
    answer(report('a', 'node1'));
    await sleep(0);
    expect(await isReached(slowly)).toBe(true);
  });

  it('takes the last problems of a host for a while after it has missed a question', async () => {
    const answers = new Set(['node1']);
    const asked: (string | null)[] = [];
    const all: OverviewSources = {
      ...sources([member('a', 'node1')], { role: 'leader', epoch: 1 }, answers),
      problems(nodes) {
        asked.push(nodes[1]?.report?.hostname ?? null);
        return [];
      },
    };
    await collectOverview(all);
    answers.clear();
    await collectOverview(all);
    all.lastAnswers.set('a', { report: report('a', 'node1'), atMs: 0, isSilent: false });
    await collectOverview(all);
    expect(asked).toEqual(['node1', 'node1', null]);
  });

  it('names no leader where there is none', async () => {
    const overview = await collectOverview(sources([], { role: 'none', epoch: 0 }, new Set()));
    expect(overview).toMatchObject({ leaderId: null, nodes: [{ hostname: 'node2', leader: false }] });
  });
});

it('keeps the diverged data of a dead node among the problems, but not its other problems', async () => {
  const problems = ['volume-diverged', 'disk-full'].map((kind) => ({
    id: kind,
    kind,
    severity: 'warning',
    message: kind,
    since: 1,
  }));
  const given = sources([member('a', 'node1', 'dead')], { role: 'leader', epoch: 1 } as Leadership, new Set());
  given.lastAnswers.set('a', { report: { ...report('a', 'node1'), problems } as never, atMs: 0, isSilent: false });
  const overview = await collectOverview({
    ...given,
    problems: (nodes) => nodes.flatMap(({ lasting = [] }) => lasting),
  });
  expect(overview.problems.map(({ kind }) => kind)).toEqual(['volume-diverged']);
});
