import { describe, expect, it } from 'vitest';
import { type DoneFault, isHealthy, judge, whatIsWrong } from '../../examples/quickstart/soak/judge.ts';
import type { AgentView, Look } from '../../examples/quickstart/soak/look.ts';

const agent = (node: string, more: Partial<AgentView> = {}): AgentView => ({
  node,
  leads: node === 'node1',
  epoch: 3,
  leader: 'node1',
  schedule: 'abc',
  settled: true,
  ...more,
});
const all = ['node1', 'node2', 'node3'].map((name) => agent(name));
const web = 'node1 quickstart/web.0';
const worker = 'node2 quickstart/worker.0';

const look = (atMs: number, programs: Record<string, number[]>, agents: readonly AgentView[] = all): Look => ({
  atMs,
  wanted: [web, worker],
  agents,
  programs: new Map(Object.entries(programs)),
});
const fault = (atMs: number, more: Partial<DoneFault> = {}): DoneFault => ({
  atMs,
  kind: 'program kill',
  node: 'node1',
  container: web,
  lastsMs: 0,
  ...more,
});

describe('the soak test evaluates its observations', () => {
  it('healthy means that the wanted containers run once and all agents agree', () => {
    const good = look(0, { [web]: [1], [worker]: [2] });
    expect(isHealthy(good, 3)).toBe(true);
    expect(isHealthy({ ...good, agents: all.slice(1) }, 3)).toBe(false);
    expect(isHealthy({ ...good, agents: [...all.slice(1), agent('node1', { leader: 'node2' })] }, 3)).toBe(false);
    const bad = look(0, { [web]: [1] }, all.slice(1));
    expect(isHealthy(bad, 3)).toBe(false);
    expect(whatIsWrong(bad, 3)).toBe(`not running: ${worker}; 2 of 3 agents answer`);
  });

  it('the time to heal runs from a fault until all containers are seen', () => {
    const looks = [
      look(0, { [web]: [1], [worker]: [2] }),
      look(1_500, { [worker]: [2] }),
      look(3_000, { [web]: [9], [worker]: [2] }),
    ];
    const { healing, broken } = judge(looks, [fault(1_000)]);
    expect(healing).toContainEqual({ kind: 'program kill', count: 1, medianMs: 2_000, worstMs: 2_000 });
    expect(broken).toEqual([]);
  });

  it('a restart without a fault violates a guarantee', () => {
    const looks = [look(0, { [web]: [1], [worker]: [2] }), look(500, { [web]: [1], [worker]: [3] })];
    expect(judge(looks, [fault(100)]).broken).toEqual([`${worker} was restarted without a fault that hit it (0.5 s)`]);
  });

  it('a container that runs twice for longer than a moment violates a guarantee', () => {
    const twice = { [web]: [1, 5], [worker]: [2] };
    const once = { [web]: [5], [worker]: [2] };
    expect(judge([look(0, twice), look(1_000, twice), look(1_500, once)], []).broken).toEqual([]);
    const long = [look(1_000, twice), look(2_000, twice), look(3_500, twice)];
    expect(judge(long, []).broken).toEqual([`${web} ran twice from 1.0 s on`]);
  });

  it('two leaders of one epoch violate a guarantee, two of different epochs do not', () => {
    const at = (epoch: number) => look(0, {}, [agent('node1'), agent('node2', { leads: true, epoch })]);
    expect(judge([at(4)], []).broken).toEqual([]);
    expect(judge([at(3)], []).broken).toEqual(['node1 and node2 both led epoch 3 (0.0 s)']);
  });

  it('readers must not cause a change of leader, unless an agent had a fault too', () => {
    const running = { [web]: [1], [worker]: [2] };
    const looks = [
      look(0, running),
      look(
        4_000,
        running,
        all.map((each) => ({ ...each, epoch: 4 })),
      ),
    ];
    const readers = fault(0, { kind: 'readers', container: null, lastsMs: 5_000 });
    expect(judge(looks, [readers]).broken).toEqual([
      'readers of node1 cost the leader its leadership: epoch 3 to 4 (0.0 s)',
    ]);
    expect(judge(looks, [readers, fault(1_000, { kind: 'agent kill', container: null })]).broken).toEqual([]);
  });
});
