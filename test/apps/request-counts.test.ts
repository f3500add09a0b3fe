import { appendFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { logChanges } from '../../src/apps/router/log-changes.ts';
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
  expect(web.between(100_000, 101_000)).toMatchObject({ requests: 2, errors: 0 });
  expect(web.between(101_000, 102_000)).toMatchObject({ requests: 1, errors: 1 });
  count('701.000 web 200 0.000');
  expect(web.between(0, 800_000)).toMatchObject({ requests: 2, errors: 1 });
  expect(web).toMatchObject({ requests: 4, errors: 1, timeMs: 1012 });
});

it('counts a refusal only if that kind of request has succeeded before', () => {
  const web = new RequestCounts();
  const count = (second: number, ...requests: readonly string[]) => {
    const lines = requests.map((each) =>
      each.replace(/^(\S+) (\d+) (\S+) (.*)/, `${second}.000 $1 $2 0.001 10.0.0.9 $3 "$4 HTTP/1.1" 0 id "curl"\n`),
    );
    countLines(lines.join(''), new Map([['web', web]]));
    return web.between(second * 1000, second * 1000 + 1);
  };
  expect(count(1, 'web 200 a.test GET /', 'web 302 b.test GET /item/17?x=1')).toMatchObject({ accepted: 2 });
  const scanner = ['web 404 a.test GET /.env', 'web 405 a.test POST /', 'web 400 c.test GET /'];
  const others = ['- 401 a.test GET /', 'web 429 a.test GET /', 'web 499 a.test GET /', 'web 504 a.test GET /'];
  expect(count(2, ...scanner, ...others)).toEqual({ requests: 6, errors: 1, timeouts: 1, accepted: 0, refused: 0 });
  expect(count(3, 'web 400 a.test GET /?page=2', 'web 404 b.test GET /item/4')).toMatchObject({ refused: 2 });
  // Each release lacks some files of the other one.
  count(4, 'web 200 a.test GET /page-1.html', 'web 200 a.test GET /app-1.js');
  const ofOthers = [
    'web 200 a.test GET /page-2.html',
    'web 404 a.test GET /page-2.html',
    'web 404 a.test GET /app-1.js',
  ];
  count(6, ...ofOthers, 'web 404 a.test GET /page-1.html');
  expect(web.between(6000, 7000, 5500)).toMatchObject({ refused: 1 });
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

it('names the changed logs while they are few, and gives up watching busy ones', async () => {
  const dir = mkdtempSync(join(tmpdir(), 'changes-'));
  const changes = logChanges(dir);
  onTestFinished(() => {
    changes.close();
    rmSync(dir, { recursive: true });
  });
  expect(changes.take()).toBeNull();
  for (let index = 0; index < 100; index++) writeFileSync(join(dir, `app${index}.log`), '');
  await expect.poll(changes.take).toBeNull();
  appendFileSync(join(dir, 'app7.log'), 'a request\n');
  await expect.poll(changes.take).toEqual(new Set(['app7']));
});
