import { expect, test } from 'vitest';
import { compileRegex } from '../../../src/cantal/query/regex.ts';
import { compileGroups } from '../../../src/cantal/query/regex-groups.ts';
import { runTestFile } from './reference.ts';

// The format of Prometheus' own test files; reference.test.ts runs those.
const cases = `
load 10s
  jobs_total{node="a"} 2+2x60
  jobs_total{node="b"} 0+1x30 0+1x30
  level{node="a"} 5 _ 7 stale 9
  size_bucket{le="1"} 0+10x60
  size_bucket{le="2"} 0+30x60
  size_bucket{le="+Inf"} 0+40x60

# Half a period before the first sample is added, but a counter was not below zero then.
eval instant at 50s increase(jobs_total[10m])
  {node="a"} 11
  {node="b"} 5

eval instant at 5m resets(jobs_total[10m])
  {node="a"} 0
  {node="b"} 0

eval instant at 30s level

eval instant at 25s level
  level{node="a"} 7

eval instant at 40s rate(level[1m])
  expect info msg: PromQL info: metric might not be a counter, name does not end in _total/_sum/_count/_bucket: "level" (1:6)
  {node="a"} 0.1

eval instant at 5m histogram_quantile(0.5, rate(size_bucket[1m]))
  {} 1.5

eval instant at 5m histogram_quantile(2, size_bucket)
  expect warn msg: PromQL warning: quantile value should be between 0 and 1, got 2 (1:20)
  {} +Inf

eval instant at 5m histogram_fraction(0, 2, size_bucket)
  {} 0.75

eval instant at 5m sort_desc(label_replace(jobs_total, "node", "host-$1", "node", "(.*)"))
  expect ordered
  jobs_total{node="host-a"} 62
  jobs_total{node="host-b"} 30

eval range from 0 to 20s step 10s step() + range() + jobs_total{node="a"} @ end()
  {node="a"} 36 36 36

eval instant at 5m max_over_time(sum(rate(jobs_total[20s]))[1m:10s])
  {} 0.3

eval instant at 5m jobs_total * on () jobs_total
  expect fail

eval instant at 5m topk(-1, jobs_total) or bottomk(-1, jobs_total) or limitk(-1, jobs_total)

eval range from 0s to 10s step 10s sort_desc(jobs_total{node="a"})
  expect warn
  jobs_total{node="a"} 2 4

eval instant at 0s sort_by_label(level)
  expect no_warn
  level{node="a"} 5

eval range from 10s to 20s step 10s jobs_total{node="a"} offset STEP()
  jobs_total{node="a"} 2 4
`;

test('queries are worth what the language says', () => {
  const outcomes = runTestFile('cases', cases);
  expect(outcomes).toHaveLength(16);
  expect(outcomes.filter(({ kind }) => kind !== 'passed')).toEqual([]);
});

test('groups of a regular expression take what comes first, as in RE2', () => {
  const groups = (pattern: string, text: string) => {
    const compiled = compileGroups(pattern);
    if (compiled.kind === 'bad') throw new Error(compiled.reason);
    return compiled.groupsOf(text)?.values.slice(1) ?? null;
  };
  for (const [pattern, text] of [
    ['(a|ab)(c|bcd)(d*)', 'abcd'],
    ['(.*)-(.*)', 'x-y-z'],
    ['(.*?)-(.*)', 'x-y-z'],
    ['(a+)(a*)', 'aaa'],
    ['(a{1,2}?)(a*)', 'aaa'],
    ['(?:(x)|y)+', 'xy'],
    ['(\\d+)\\.(\\d+)', '10.25'],
    ['(é)(.)', 'é😀'],
    ['(a)', 'b'],
  ] as const) {
    const own = new RegExp(`^(?:${pattern})$`, 'u').exec(text)?.slice(1) ?? null;
    // JavaScript forgets groups of earlier repetitions; RE2 does not.
    const expected = pattern === '(?:(x)|y)+' ? ['x'] : (own?.map((value) => value ?? '') ?? null);
    expect(groups(pattern, text), pattern).toEqual(expected);
  }
  expect(groups('(?P<first>a)(?<second>b)', 'ab')).toEqual(['a', 'b']);
  // Backtracking would take years.
  expect(groups('(a*)*(b)', 'a'.repeat(5000))).toBe(null);
});

test('flags of a group ignore cases and let a point match line ends', () => {
  const matches = (pattern: string, text: string) => {
    const compiled = compileRegex(pattern);
    return compiled.kind === 'regex' && compiled.test(text);
  };
  expect(matches('^(?i:ÄPFEL)-x$', 'äpfel-x')).toBe(true);
  expect(matches('^(?i:ÄPFEL)-x$', 'äpfel-X')).toBe(false);
  expect(matches('^(?i)[a-c]+$', 'aBc')).toBe(true);
  expect(matches('^a.b$', 'a\nb')).toBe(false);
  expect(matches('^(?s)a.b$', 'a\nb')).toBe(true);
});
