import { expect, it, onTestFinished } from 'vitest';
import { bulkJobs } from '../../src/cantal/bulk/jobs.ts';
import { bulkThread } from '../../src/cantal/bulk/thread.ts';
import { scannerSource } from '../../src/cantal/scanner-source.ts';
import { shareScanner } from '../../src/native/export.ts';
import { threadProgram } from '../../src/native/thread-program.ts';
import { smallScanner } from '../scanner/small-scanner.ts';

function start(limitMs = 60_000) {
  const scanner = smallScanner();
  scanner.scanOnce();
  const source = scannerSource(scanner);
  const program = threadProgram(new URL('../../dist/bulk-worker.cjs', import.meta.url));
  const thread = bulkThread({ program, scanner: shareScanner(scanner), limitMs });
  onTestFinished(thread.stop);
  return { scanner, thread, here: bulkJobs(() => ({ source: source.now(), processes: scanner.processes() })) };
}

it('the thread gives the same results as the control loop, also after further scans', async () => {
  const { scanner, thread, here } = start();
  const config = { kind: 'remote-write', job: 'j', pattern: '^memory', processes: false } as const;
  const target = { config, hostname: 'h', cluster: null, version: '1', bootTimeMs: 0 };
  for (let round = 0; round < 2; round++) {
    scanner.scanOnce();
    const job = { target, batch: { afterMs: 0, untilMs: scanner.snapshot().timestamp, lastId: -1 } };
    const [expected, got] = [await here.pushPart(job), await thread.pushPart(job)];
    expect(got.samples).toBeGreaterThan(10);
    expect(Buffer.from(got.body)).toEqual(Buffer.from(expected.body));
    expect(await thread.evaluate('cantal_uptime')).toEqual(await here.evaluate('cantal_uptime'));
  }
});

it('a job that ends the thread does not affect the next one', async () => {
  const { thread } = start();
  await expect(thread.pushPart(null as never)).rejects.toThrow();
  expect(await thread.evaluate('vector(7)')).toMatchObject({ matches: [{ value: 7 }] });
});

it('a job fails at its time limit', async () => {
  await expect(start(1).thread.evaluate('vector(7)')).rejects.toThrow('not finished within');
});
