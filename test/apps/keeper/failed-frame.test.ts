import { describe, expect, it } from 'vitest';
import { KeeperError } from '../../../src/apps/storage/model/keeper-api.ts';
import { run, start } from '../../../src/apps/storage/pool/programs.ts';
import { mayContinue } from '../../../src/apps/storage/pool/transfer.ts';

const fresh = { isResumed: false, isApplied: false };
const resumed = { ...fresh, isResumed: true };
const applied = { ...resumed, isApplied: true };
const failureOf = (...words: readonly string[]): Promise<unknown> => run(...words).catch((error: unknown) => error);

describe('a failed transfer', () => {
  it('tries a frame twice, and continues after any failure that follows its acceptance', async () => {
    const error = await failureOf('false');
    expect([mayContinue(error, fresh, 1), mayContinue(error, resumed, 1)]).toEqual([true, false]);
    expect([mayContinue(error, fresh, 0), mayContinue(error, applied, 0)]).toEqual([false, true]);
  });

  it.each([
    ['cannot be started', ['/no/such/program'], true],
    ['is ended by a shutdown', ['sh', '-c', 'kill -TERM $$'], true],
    ['is killed', ['sh', '-c', 'kill -KILL $$'], true],
    ['crashes', ['sh', '-c', 'ulimit -c 0; kill -SEGV $$'], false],
  ])('with a program that %s', async (_, words, continues) => {
    expect(mayContinue(await failureOf(...words), resumed, 1)).toBe(continues);
  });

  it('begins again if the stream has stalled its program twice', async () => {
    const { child, done } = start(['sleep', '60']);
    child.kill('SIGKILL');
    expect(mayContinue(await done.catch((error: unknown) => error), resumed, 1)).toBe(false);
  });

  it.each([new KeeperError('full', ''), { code: 'ENOSPC' }])('gives its space back if the disk is full', (error) => {
    expect(mayContinue(error, applied, 0)).toBe(false);
  });
});
