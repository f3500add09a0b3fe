import { spawn } from 'node:child_process';
import { describe, expect, it, onTestFinished } from 'vitest';
import { cpuShares } from '../../src/apps/project/program/adjustments.ts';
import { oomWords, precedentShares } from '../../src/lithos/daemons/precedence.ts';
import { freezeOf, needsCall, newVigil, type Thread, vigilAfter } from '../../src/lithos/daemons/step.ts';
import { busyDescendantsOf, readThread } from '../../src/lithos/daemons/threads.ts';
import { precedenceFiles } from '../../src/lithos/instance/cgroups.ts';
import { until } from '../support/until.ts';

/** The first verdict within 100 looks, with its number. `calls` tells whether connections succeed. */
function verdict(threadsAt: (look: number, calls: number) => readonly Thread[], calls = true): string | null {
  let [vigil, made] = [newVigil, 0];
  for (let look = 1; look <= 100; look++) {
    vigil = vigilAfter(vigil, threadsAt(look, made));
    if (freezeOf(vigil) !== null) return `${freezeOf(vigil)} at look ${look}`;
    if (calls && needsCall(vigil)) [vigil, made] = [{ ...vigil, looksSinceCall: 0 }, made + 1];
  }
  return null;
}

const thread = (state: Thread['state'], switches = 0, id = 1): Thread => ({ id, state, switches });

describe('a daemon is frozen', () => {
  it('if one of its processes stays stopped, although the others work', () => {
    expect(verdict((look) => [thread('busy', look), thread('stopped', 0, 2)])).toBe('stopped at look 3');
  });

  it('if it sleeps and a connection does not wake it', () => {
    expect(verdict(() => [thread('asleep'), thread('asleep', 0, 2)])).toBe('hung at look 9');
  });
});

describe('a daemon is not frozen', () => {
  it('while it computes, or waits for a processor or a disk', () => {
    expect(verdict(() => [thread('busy'), thread('asleep', 0, 2)])).toBeNull();
  });

  it('while it is idle, and connections wake it or cannot be made', () => {
    expect(verdict((_, calls) => [thread('asleep', calls), thread('asleep', 0, 2)])).toBeNull();
    expect(verdict(() => [thread('asleep')], false)).toBeNull();
  });

  it('if a tracer stops it again and again, or it does not run', () => {
    expect(verdict((look) => [thread('stopped', look)])).toBeNull();
    expect(verdict(() => [])).toBeNull();
  });
});

it('reads whether a process sleeps, is stopped or has ended', async () => {
  const child = spawn('sleep', ['600']);
  onTestFinished(() => void child.kill('SIGKILL'));
  const read = (): Thread | null => readThread(child.pid ?? 0);
  await until(() => read()?.state === 'asleep');
  const before = read()?.switches ?? Number.NaN;
  child.kill('SIGSTOP');
  await until(() => read()?.state === 'stopped' && (read()?.switches ?? 0) > before);
  child.kill('SIGKILL');
  await until(() => read() === null);
});

it('finds the busy programs that a sleeping process waits for', async () => {
  const { pid = Number.NaN } = spawn('sh', ['-c', 'sleep 600 & (while :; do :; done) & wait'], { detached: true });
  onTestFinished(() => void process.kill(-pid, 'SIGKILL'));
  await until(() => readThread(pid)?.state === 'asleep' && busyDescendantsOf(pid).length === 1);
  expect(busyDescendantsOf(pid).map((id) => readThread(id)?.state)).toEqual(['busy']);
});

describe('on a saturated host', () => {
  it('the router weighs as much as apps that have reserved all processors, with both versions of cgroups', () => {
    expect(precedentShares(4)).toBe(cpuShares(4, null));
    const files = (unified: boolean): readonly string[] =>
      precedenceFiles({ unified, controllers: ['cpu', 'memory'], own: '' }, 99, 40_960).map(
        ({ file, text }) => `${file} ${text}`,
      );
    expect([files(true), files(false)]).toEqual([['cpu.weight 1563', 'memory.low 99'], ['cpu.shares 40960']]);
  });

  it("no container keeps the tree's protection from the OOM killer", () => {
    expect(oomWords(-500)).toEqual(['oom-score-adjust', '0']);
    expect(oomWords(200)).toEqual([]);
  });
});
