import { describe, expect, it } from 'vitest';
import { completeRecords, type Outcome } from '../../scripts/tests/job.mjs';
import { leftOutSummary, summary } from '../../scripts/tests/report.mjs';

function outcome(file: string, states: string[], failures: Outcome['failures'] = []): Outcome {
  const tests = states.map((state) => ({ name: 'a test', state, ms: 1 }));
  return { file, failed: failures.length > 0, ms: 1, cpuMs: 1, tests, failures, skips: [], log: 'unit.log' };
}

describe('the report', () => {
  it('of a success has two lines', () => {
    expect(summary([outcome('a', ['passed', 'passed']), outcome('b', ['passed', 'skipped'])], [], 200)).toBe(
      '\n2 files in 3 min\n3 passed, 0 failed, 1 skipped\n',
    );
  });

  it('has both ends of a long failure, and the log', () => {
    const text = Array.from({ length: 100 }, (_, index) => `line ${index}`).join('\n');
    const report = summary([outcome('a', ['failed'], [{ title: 'a test (line 3)', text }])], [], 1);
    expect(report).toMatch(/^\nFailed files:\n {2}a\n {4}a test \(line 3\)\n {6}line 0\n/);
    expect(report).toContain('line 9\n      …\n      line 90\n');
    expect(report).toMatch(/line 99\n {4}log: unit\.log\n\n1 file in 1 s\n0 passed, 1 failed, 0 skipped\n$/);
  });

  it('counts files that fail outside their tests, and shows a common cause once', () => {
    const failures = [{ title: 'its process ended with SIGKILL', text: '' }];
    const report = summary([outcome('a', ['passed'], failures), outcome('b', [], failures)], [], 1);
    expect(report).toContain('  a and 1 more\n    its process ended with SIGKILL\n');
    expect(report).toContain('1 passed, 2 failed');
  });

  it('names each file that the gate has left out', () => {
    const files = Array.from({ length: 40 }, (_, index) => `test/system/file${index}.test.ts`);
    expect(leftOutSummary(files).match(/system\/file\d+/g)).toEqual(files.map((_, index) => `system/file${index}`));
    expect(leftOutSummary([])).toBe('');
  });
});

describe('a file fails', () => {
  const failedOf = (records: Outcome[], ending: string | null) =>
    completeRecords(['a', 'b'], records, { ending, text: 'the output', ms: 1 }).map(({ failed }) => failed);
  const [a, b] = [outcome('a', ['passed']), outcome('b', ['passed'])];

  it('if Vitest reports nothing about it, even with exit code 0', () => {
    expect(failedOf([a], null)).toEqual([false, true]);
  });

  it('if its worker has died in the middle', () => {
    expect(failedOf([a, outcome('b', ['passed', 'pending'])], 'exit code 1')).toEqual([false, true]);
  });

  it('after an unhandled error, although all tests have passed', () => {
    expect(failedOf([a, b], 'exit code 1')).toEqual([true, true]);
  });

  it('not because of another file', () => {
    const broken = outcome('b', ['failed'], [{ title: 'a test', text: '' }]);
    expect(failedOf([a, broken], 'exit code 1')).toEqual([false, true]);
    expect(failedOf([a, b], null)).toEqual([false, false]);
  });
});
