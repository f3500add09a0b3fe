import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { startCantal } from '../../src/cantal/shell.ts';
import { trafficReader } from '../../src/cantal/top/network.ts';
import { SeriesKind } from '../../src/native/scanner.ts';
import { memoryScanner, processRow } from './memory-scanner.ts';

it('a rule with "at" ignores later scans', () => {
  const scanner = memoryScanner();
  const cantal = startCantal({ scanner, intervalMs: 1000, version: '1' });
  const id = scanner.series({ metric: 'm' }, SeriesKind.integer);
  for (const value of [1, 2, 3]) scanner.scan(value * 1000, { [id]: value });
  const tip = (at: unknown) => {
    const answer = cantal.query({
      r: { series: { source: 'Fine', condition: ['Has', 'metric'] }, extract: ['Tip'], at },
    });
    return answer.kind === 'values' ? answer.values.r : answer.path;
  };
  expect(tip(2500)?.[2]).toEqual(['Integer', 2]);
  expect(tip(9000)?.[2]).toEqual(['Integer', 3]);
  expect(tip(500)).toEqual(['Empty']);
  expect(tip('noon')).toBe('rules.r.at');
});

it('the traffic of a network namespace belongs to its oldest process, without loopback', () => {
  const proc = mkdtempSync(join(tmpdir(), 'proc-'));
  onTestFinished(() => rmSync(proc, { recursive: true }));
  for (const [pid, namespace] of Object.entries({ self: 1, 1: 1, 7: 2, 8: 2 })) {
    for (const folder of ['ns', 'net']) mkdirSync(join(proc, pid, folder), { recursive: true });
    symlinkSync(`net:[${namespace}]`, join(proc, pid, 'ns/net'));
    writeFileSync(
      join(proc, pid, 'net/dev'),
      'Inter-| Receive\n    lo: 9 1 0 0 0 0 0 0 9 1\n  eth0:100 1 0 0 0 0 0 0   20 1\n',
    );
  }
  const rows = [1, 7, 8, 9].map((pid) => processRow({ pid, startTime: 100 - pid }));
  expect([...trafficReader(proc)(rows)]).toEqual([[8, { namespace: 'net:[2]', bytes: 120 }]]);
});
