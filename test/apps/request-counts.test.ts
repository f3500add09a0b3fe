import { appendFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LogTail } from '../../src/apps/router/log-tail.ts';
import { countLines, RequestCounts } from '../../src/apps/router/request-counts.ts';

it('counts by second for ten minutes, and leaves WebSockets out of the time', () => {
  const web = new RequestCounts();
  const count = (...lines: string[]): void => countLines(`${lines.join('\n')}\n`, new Map([['web', web]]));
  count(
    '100.999 web 404 0.012 x',
    'damaged',
    '101.000 web 500 1.000 x',
    '101.001 - 503 0.000',
    '100.500 web 101 99.000',
  );
  expect(web.between(100_000, 101_000)).toEqual({ requests: 2, errors: 0 });
  expect(web.between(101_000, 102_000)).toEqual({ requests: 1, errors: 1 });
  count('701.000 web 200 0.000');
  expect(web.between(0, 800_000)).toEqual({ requests: 2, errors: 1 });
  expect({ ...web }).toEqual({ requests: 4, errors: 1, timeMs: 1012 });
});

it('reads each new line once while the log is renamed and truncated', () => {
  const dir = mkdtempSync(join(tmpdir(), 'tail-'));
  const path = join(dir, 'log');
  writeFileSync(path, 'earlier\n');
  const tail = new LogTail(path);
  onTestFinished(() => {
    tail.close();
    rmSync(dir, { recursive: true });
  });
  const after = (file: string, text: string): string => {
    appendFileSync(file, text);
    const parts: string[] = [];
    tail.read((part) => parts.push(part));
    return parts.join('');
  };
  expect([after(path, 'a\nb'), after(path, 'c\n')]).toEqual(['a\n', 'bc\n']);
  renameSync(path, `${path}.1`);
  expect([after(`${path}.1`, 'd\n'), after(path, 'eee\n'), after(`${path}.1`, 'f\n')]).toEqual(['d\n', 'eee\n', 'f\n']);
  writeFileSync(path, '');
  expect(after(path, 'g\n')).toBe('g\n');
});
