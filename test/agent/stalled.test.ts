import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { nativeFile } from '../../src/native/load.ts';

const addon = JSON.stringify(nativeFile('scanner.node'));

/** Runs `what` in a process whose event loop is monitored with a limit of 600 ms. */
function watched(what: string) {
  return spawnSync(process.execPath, ['-e', `const watch = require(${addon}).watchEventLoop(600, 91); ${what}`], {
    encoding: 'utf8',
    timeout: 60_000,
  });
}

describe('a monitored event loop', () => {
  it('ends its process with 91 when it is blocked', () => {
    const { status, stderr } = watched('for (;;);');
    expect(status).toBe(91);
    expect(stderr).toBe('stellwerk: the event loop has not moved for 600 ms; the process ends\n');
  });

  it('is not ended while it is running, or after the monitoring has stopped', () => {
    const beating = watched(
      'const beat = setInterval(() => watch.beat(), 10); setTimeout(() => { clearInterval(beat); watch.stop(); }, 1500)',
    );
    expect(beating).toMatchObject({ status: 0, stderr: '' });
    const over = watched(
      'watch.stop(); watch.beat(); Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500)',
    );
    expect(over).toMatchObject({ status: 0, stderr: '' });
  });
});
