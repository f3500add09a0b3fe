import { expect, it, onTestFinished, vi } from 'vitest';
import { runDaemon } from '../../src/agent/daemon.ts';
import type { Logger } from '../../src/base/log.ts';

// Only the built program has the file with the libraries.
vi.mock('../../src/native/libraries.ts', () => ({ openLibraries: () => 0 }));

it('ends after its stop even if a part has left a timer, and names what was open', async () => {
  const exit = vi.spyOn(process, 'exit').mockImplementation(() => undefined as never);
  const leftover = setInterval(() => {}, 60_000);
  onTestFinished(() => {
    clearInterval(leftover);
    exit.mockRestore();
  });
  const warnings: string[] = [];
  const log = {
    info: (line: string) => line === 'started' && queueMicrotask(() => process.emit('SIGTERM')),
    warn: (line: string) => warnings.push(line),
  } as unknown as Logger;
  const code = await runDaemon({
    log,
    intervalMs: 2_000,
    farewell: 'stops',
    stalledCode: 91,
    start: async () => ({ greeting: 'started', onScan() {}, reload() {} }),
    failed: () => 2,
  });
  expect(code).toBe(0);
  await expect.poll(() => exit.mock.calls, { timeout: 60_000 }).toEqual([[0]]);
  expect(warnings).toEqual([expect.stringMatching(/^still open after the stop: .*Timeout/)]);
});
