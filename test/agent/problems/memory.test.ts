import { describe, expect, it } from 'vitest';
import { type Memory, remember } from '../../../src/agent/problems/memory.ts';
import { type Finding, type Problem, readProblems, sortProblems } from '../../../src/agent/problems/model/problem.ts';
import { problemLines } from '../../../src/cli/cluster/status/text.ts';
import { noAnswers, silentAgents } from '../../../src/features/alerts/agent/silent-agents.ts';

const fault: Finding = { kind: 'disk-full', severity: 'warning', subject: '/', message: 'full', advice: 'delete' };

/** Since when the fault is shown at each time at which it is looked for; null: it is not shown. */
function shown(times: readonly (readonly [nowMs: number, isThere: boolean])[], finding = fault): (number | null)[] {
  let memory: Memory = new Map();
  return times.map(([nowMs, isThere]) => {
    const done = remember(memory, isThere ? [finding] : [], { hostname: 'n1', nowMs });
    memory = done.memory;
    return done.problems[0]?.since ?? null;
  });
}

describe('the memory of problems', () => {
  it('keeps the first time of a fault that comes and goes, and hides it while it is away', () => {
    const times = [
      [1_000, true],
      [6_000, true],
      [11_000, false],
      [300_000, true],
      [2_000_000, true],
    ] as const;
    expect(shown(times)).toEqual([1_000, 1_000, null, 1_000, 2_000_000]);
  });

  it('tells how long a fault has lasted since its return', () => {
    const first = remember(new Map(), [fault], { hostname: 'n1', nowMs: 1_000 });
    const [again] = remember(first.memory, [fault], { hostname: 'n1', nowMs: 300_000 }).problems;
    expect(problemLines(first.problems[0]!, 1_000)[1]).not.toContain('first at');
    expect(problemLines(again!, 305_000)[1]).toMatch(/\(5 s\); first at /);
  });

  it('does not date a problem from an earlier episode that was too short to be one', () => {
    const times = [1_000, 300_000, 305_000, 310_000].map((nowMs) => [nowMs, true] as const);
    expect(shown(times, { ...fault, afterMs: 10_000 })).toEqual([null, null, null, 300_000]);
  });

  const outages = ['node-gone', 'no-leader', 'datacenter-silent', 'instance-failing'] as const;

  it.each(outages)('gives each outage of %s its own start', (kind) => {
    let memory: Memory = new Map();
    const sinceAt = (nowMs: number, sinceMs: number) => {
      const done = remember(memory, [{ ...fault, kind, sinceMs }], { hostname: 'n1', nowMs });
      memory = done.memory;
      return done.problems[0]?.since;
    };
    const starts = [sinceAt(20_000, 5_000), sinceAt(25_000, 5_001), sinceAt(200_000, 190_000)];
    expect(starts).toEqual([5_000, 5_000, 190_000]);
  });

  it('gives an agent that is silent again the start of its new silence', () => {
    let answers = noAnswers;
    const sinceAt = (nowMs: number, hasAnswered: boolean) => {
      const member = { id: 'b', hostname: 'n2', liveness: 'alive', knownSince: 0, hasAnswered } as const;
      const { firing, next } = silentAgents(answers, [member], nowMs);
      answers = next;
      return firing[0]?.since;
    };
    expect([sinceAt(60_000, false), sinceAt(90_000, true), sinceAt(120_000, false)]).toEqual([
      60_000,
      undefined,
      120_000,
    ]);
  });

  it('shows what must last only after it has lasted', () => {
    const times = [0, 5_000, 10_000, 15_000].map((at) => [at, true] as const);
    expect(shown(times, { ...fault, afterMs: 10_000 })).toEqual([null, null, 0, 0]);
    expect(shown([[50_000, true]], { ...fault, afterMs: 10_000, sinceMs: 20_000 })).toEqual([20_000]);
    const apart = [0, 60_000, 120_000].map((at) => [at, true] as const);
    expect(shown(apart, { ...fault, afterMs: 10_000 })).toEqual([null, null, null]);
  });

  it('tells apart hosts and subjects, and names the own host', () => {
    const findings = [fault, { ...fault, subject: '/var' }, { ...fault, host: 'n2' }, { ...fault, host: null }];
    const { memory, problems } = remember(new Map(), findings, { hostname: 'n1', nowMs: 5 });
    expect(memory.size).toBe(4);
    expect(problems.map(({ host }) => host)).toEqual(['n1', 'n1', 'n2', null]);
  });
});

describe('a list of problems', () => {
  const problem = (part: Partial<Problem>): Problem => ({
    ...(remember(new Map(), [fault], { hostname: 'n1', nowMs: 9 }).problems[0] as Problem),
    ...part,
  });

  it('has the most serious first, and of a kind the oldest', () => {
    const list = [
      problem({ message: 'c', since: 7 }),
      problem({ message: 'b', since: 3 }),
      problem({ message: 'a', severity: 'critical' }),
      problem({ message: 'd', severity: 'error' }),
    ];
    expect(sortProblems(list).map(({ message }) => message)).toEqual(['a', 'd', 'b', 'c']);
    expect(sortProblems(list.toReversed())).toEqual(sortProblems(list));
  });

  it('is read from reports of other versions', () => {
    const mine = problem({ output: ['x'] });
    expect(readProblems(JSON.parse(JSON.stringify([mine])))).toEqual([mine]);
    const odd = { kind: 'new', severity: 'dreadful', message: 'm', since: 1, host: 7, more: [] };
    expect(readProblems([null, 3, {}, odd])).toEqual([
      problem({ kind: 'new', severity: 'error', message: 'm', since: 1, host: null, page: null, advice: '' }),
    ]);
    expect(readProblems(undefined)).toEqual([]);
  });
});
