import { appendFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { inOrder } from '../../src/agent/logs/line.ts';
import { lastLines, nextLines } from '../../src/agent/logs/log-file.ts';
import { isMeant, nearestNames, parseLogName } from '../../src/agent/logs/name.ts';
import { ownLogs } from '../../src/agent/logs/own-logs.ts';
import { printedLines } from '../../src/cli/cluster/containers/follow-logs.ts';
import { harmless } from '../../src/terminal/log-lines.ts';

let dir: string;
let path: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'logs-'));
  path = join(dir, 'web.0.log');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const all = { lines: 10_000, isTooOld: () => false, unfinished: true };
const numbered = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, index) => `line ${from + index} ${'x'.repeat(50)}`);
const text = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');

describe('the end of a log', () => {
  it('is read over several files and blocks', async () => {
    writeFileSync(`${path}.2`, text(numbered(0, 3000)));
    writeFileSync(`${path}.1`, text(numbered(3000, 6000)));
    writeFileSync(path, text(numbered(6000, 6010)));
    expect((await lastLines(path, { ...all, lines: 5 })).lines).toEqual(numbered(6005, 6010));
    expect((await lastLines(path, { ...all, lines: 4000 })).lines).toEqual(numbered(2010, 6010));
    expect((await lastLines(path, all)).lines).toEqual(numbered(0, 6010));
    expect((await lastLines(path, { ...all, lines: 0 })).lines).toEqual([]);
    const isTooOld = (line: string): boolean => Number(line.split(' ')[1]) < 2990;
    expect((await lastLines(path, { ...all, isTooOld })).lines).toEqual(numbered(2990, 6010));
  });

  it('may be unfinished, and is then followed from its beginning', async () => {
    writeFileSync(path, 'one\ntw');
    expect((await lastLines(path, all)).lines).toEqual(['one', 'tw']);
    const { lines, place } = await lastLines(path, { ...all, unfinished: false });
    expect(lines).toEqual(['one']);
    appendFileSync(path, 'o\nthr');
    expect((await nextLines(path, place)).lines).toEqual(['two']);
  });

  it('is nothing where there is no file', async () => {
    expect(await lastLines(path, all)).toEqual({ lines: [], place: null });
    expect(await nextLines(path, null)).toEqual({ lines: [], place: null });
  });
});

describe('a log that is followed', () => {
  it('loses no line when its files are replaced', async () => {
    writeFileSync(path, text(numbered(0, 10)));
    let { place } = await lastLines(path, { ...all, unfinished: false });
    const found: string[] = [];
    for (let round = 1; round <= 20; round++) {
      appendFileSync(path, text(numbered(round * 10, round * 10 + 5)));
      if (round % 3 === 0) {
        renameSync(`${path}`, `${path}.1`);
        writeFileSync(path, '');
      }
      appendFileSync(path, text(numbered(round * 10 + 5, round * 10 + 10)));
      if (round % 2 === 0) continue;
      const next = await nextLines(path, place);
      found.push(...next.lines);
      place = next.place;
    }
    found.push(...(await nextLines(path, place)).lines);
    expect(found).toEqual(numbered(10, 210));
  });

  it('continues after a truncation, and gets past a line without end', async () => {
    writeFileSync(path, text(numbered(0, 10)));
    const { place } = await lastLines(path, all);
    writeFileSync(path, 'new\n');
    expect((await nextLines(path, place)).lines).toEqual(['new']);
    writeFileSync(path, `${'x'.repeat(1024 * 1024)}yy\nlast\n`);
    const first = await nextLines(path, null);
    expect(first.lines.map(({ length }) => length)).toEqual([1024 * 1024]);
    expect((await nextLines(path, first.place)).lines).toEqual(['yy', 'last']);
  });
});

describe('the logs of a host', () => {
  const container = (name: string) => ({ name }) as never;
  const question = { lines: 100, since: null, after: null, follow: false };
  const named = (name: string) => parseLogName(name) ?? { sandbox: '', process: null, instance: null };

  it('of an app need no place for an old log, and repeat nothing if it grows again', async () => {
    const [master, log] = [join(dir, 'master.yaml'), join(dir, 'app@shop/web-r7-2.0.log')];
    writeFileSync(master, `stdio-log-dir: ${dir}\n`);
    mkdirSync(join(dir, 'app@shop'));
    writeFileSync(log, '2020-01-01T00:00:00.000Z old\n');
    utimesSync(log, new Date('2020-01-01'), new Date('2020-01-01'));
    const logs = ownLogs(master, () => Promise.reject(new Error('no tree')));
    const asked = { ...question, name: { ...named('app@shop/web.2'), release: 7 }, follow: true };
    const first = await logs(asked);
    expect([first.lines.length, first.places]).toEqual([1, {}]);
    appendFileSync(log, `${new Date().toISOString()} new\n`);
    const second = await logs({ ...asked, after: first.places });
    expect(second.lines).toMatchObject([{ text: 'new' }]);
    expect((await logs({ ...asked, after: second.places })).lines).toEqual([]);
    expect(await logs({ ...asked, name: { ...asked.name, release: 8 } })).toMatchObject({ lines: [], others: null });
  });

  it('tell the instance of each line, and where the lines of a container without its own log are', async () => {
    const master = join(dir, 'master.yaml');
    writeFileSync(master, `stdio-log-dir: ${dir}/out\n`);
    mkdirSync(join(dir, 'out/shop'), { recursive: true });
    writeFileSync(join(dir, 'out/shop/web.0.log'), '2026-01-01T00:00:02.000Z second\n');
    writeFileSync(join(dir, 'out/shop/web.1.log'), '2026-01-01T00:00:01.000Z first\n');
    writeFileSync(join(dir, 'out/shop.log'), 'from anybody\n');
    const logs = ownLogs(master, async () => ({ containers: [container('shop/old.0')] }) as never);

    const answer = await logs({ ...question, name: named('shop') });
    expect(answer.lines).toEqual([
      { time: Date.UTC(2026, 0, 1, 0, 0, 1), instance: 'shop/web.1', text: 'first' },
      { time: Date.UTC(2026, 0, 1, 0, 0, 2), instance: 'shop/web.0', text: 'second' },
    ]);
    expect(answer.notes).toEqual([expect.stringContaining('shop/old.0: the lines are only in')]);
    const old = await logs({ ...question, name: named('shop/old') });
    expect(old.lines).toEqual([{ time: null, instance: null, text: 'from anybody' }]);

    writeFileSync(join(dir, 'out/shop/web.2.log'), '2026-01-01T00:00:03.000Z of a new instance\n');
    const next = await logs({ ...question, name: named('shop/web'), after: answer.places, follow: true });
    expect(next.lines.map((line) => line.text)).toEqual(['of a new instance']);
    expect(next.others).toBeNull();
    const without = ownLogs(join(dir, 'none.yaml'), () => Promise.reject(new Error('no tree')));
    expect((await without({ ...question, name: named('shop') })).others).toEqual([]);
    expect(await logs({ ...question, name: named('shp') })).toMatchObject({
      lines: [],
      others: ['shop/old.0', 'shop/web.0', 'shop/web.1', 'shop/web.2'],
    });
  });
});

describe('names of containers', () => {
  it('mean a sandbox, a process or an instance', () => {
    const meant = (text: string) =>
      ['shop/web.0', 'shop/web.1', 'shop/web-2.1', 'bank/web.0'].filter((name) =>
        isMeant(parseLogName(text) ?? { sandbox: '', process: null, instance: null }, name),
      );
    expect(meant('shop')).toEqual(['shop/web.0', 'shop/web.1', 'shop/web-2.1']);
    expect(meant('shop/web')).toEqual(['shop/web.0', 'shop/web.1']);
    expect(meant('shop/web.1')).toEqual(['shop/web.1']);
    for (const odd of ['', '/', 'shop/', '../etc', 'shop/web.x', 'shop/web.1/2']) expect(parseLogName(odd)).toBeNull();
  });

  it('are suggested, the nearest first', () => {
    expect(nearestNames('shop/wbe', ['shop/web.0', 'shop/web.1', 'bank/x.0'])[0]).toBe('shop/web');
    expect(nearestNames('qqqqqq', ['shop/web.0', 'bank/x.0'])).toEqual(['bank', 'shop']);
  });
});

describe('lines of several sources', () => {
  it('are merged by time, and each source keeps its order', () => {
    const line = (time: number | null, name: string) => ({ time, name });
    const merged = inOrder([
      [line(1, 'a1'), line(null, 'a2'), line(5, 'a3'), line(2, 'a4')],
      [line(3, 'b1'), line(6, 'b2')],
    ]);
    expect(merged.map(({ name }) => name)).toEqual(['a1', 'a2', 'b1', 'a3', 'a4', 'b2']);
  });

  it('are printed once, also over a new connection', () => {
    const printed = printedLines();
    const line = (time: number, instance: string) => ({ time, host: 'n1', instance, text: '' });
    expect([line(1, 'a'), line(2, 'a'), line(2, 'a'), line(2, 'b')].map(printed.isNew)).toEqual([
      true,
      true,
      true,
      true,
    ]);
    printed.again();
    const again = [line(1, 'a'), line(2, 'a'), line(2, 'a'), line(2, 'a'), line(3, 'a'), line(2, 'b'), line(1, 'c')];
    expect(again.map(printed.isNew)).toEqual([false, false, false, true, true, false, true]);
  });

  it('change no terminal, but keep their colours', () => {
    expect(harmless('a\tb\x07\x1b]0;title\x07\x1b[2Jc')).toBe('a\tb]0;titlec');
    expect(harmless('\x1b[31mred')).toBe('\x1b[31mred\x1b[0m');
  });
});
