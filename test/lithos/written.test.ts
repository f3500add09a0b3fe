import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { culpritOf, needsMeasuring, sealsAgain } from '../../src/lithos/written/budget.ts';
import { choiceIn, wordsOf } from '../../src/lithos/written/places.ts';
import { needlessFolders } from '../../src/lithos/written/sweep.ts';

const mebibyte = 2 ** 20;
const [kept, passing] = ['/w/app@a/web.0@kept-1', '/w/app@a/job.0@run-f'];
/** Its reserve is 512 MiB. */
const disk = (free: number) => ({ bytes: 10_240 * mebibyte, freeBytes: free * mebibyte });
const sizes = (ofKept: number, ofPassing: number) =>
  new Map([
    [kept, ofKept * mebibyte],
    [passing, ofPassing * mebibyte],
  ]);
const measured = (free: number, ofKept: number, ofPassing: number) => ({
  ...disk(free),
  sizes: sizes(ofKept, ofPassing),
});

describe('the budget of written files', () => {
  it('measures only while a nearly full disk keeps filling', () => {
    const last = measured(900, 0, 0);
    expect([needsMeasuring(disk(2_000), null), needsMeasuring(disk(900), null)]).toEqual([false, true]);
    expect([needsMeasuring(disk(880), last), needsMeasuring(disk(800), last)]).toEqual([false, true]);
  });

  it('ends the container that grows, and not the largest one', () => {
    expect(culpritOf(disk(200), sizes(5_000, 100), measured(300, 5_000, 0))).toBe(passing);
    expect(culpritOf(disk(200), sizes(100, 5_000), measured(300, 0, 5_000))).toBe(kept);
  });

  it('does not take the files of a container that has just woken for growth', () => {
    expect(culpritOf(disk(200), sizes(5_000, 0), { ...disk(300), sizes: new Map([[passing, 0]]) })).toBeNull();
  });

  it('ends none above half of the reserve, or if others fill the disk', () => {
    expect(culpritOf(disk(300), sizes(500, 0), measured(800, 0, 0))).toBeNull();
    expect(culpritOf(disk(10), sizes(5_001, 301), measured(300, 5_000, 300))).toBeNull();
  });

  it('ends one without an earlier measurement only if that frees much space', () => {
    expect([culpritOf(disk(0), sizes(5_000, 100), null), culpritOf(disk(0), sizes(5_000, 300), null)]).toEqual([
      null,
      passing,
    ]);
  });

  it('makes a kept root read-only only after its second overflow', () => {
    const cases = [
      sealsAgain(disk(100), kept, false),
      sealsAgain(disk(200), kept, true),
      sealsAgain(disk(100), passing, true),
    ];
    expect([...cases, sealsAgain(disk(100), kept, true)]).toEqual([false, false, false, true]);
  });
});

it('reads the folder of a plan, and never from the arguments of its program', () => {
  const own = ['name', 'app@a/web.0', 'arg', 'kept-dir', 'arg', '/etc'];
  const choice = { folder: kept, isSealed: true };
  expect([choiceIn(['state-dir', '/s', ...wordsOf(choice), ...own]), choiceIn(own)]).toEqual([choice, null]);
});

it('keeps the unused files of a kept instance for a week, unless the disk is short', () => {
  const root = mkdtempSync(join(tmpdir(), 'written-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [old, used, ended] = ['web.0@kept-1', 'web.0@kept-2', 'job.0@run-f'].map((name) => join(root, 'app@a', name));
  for (const folder of [old, used, ended, `${old}.saved`]) mkdirSync(folder!, { recursive: true });
  const sweep = (hours: number, isShort = false, needed = [used]) =>
    needlessFolders({
      root,
      isNeeded: (folder, name) => name === 'app@a/web.0' && needed.includes(folder),
      isShort,
      nowMs: Date.now() + hours * 3_600_000,
    }).toSorted();
  expect([sweep(200), sweep(167), sweep(169), sweep(0, true)]).toEqual([[ended], [ended], [ended, old], [ended]]);
  rmSync(ended!, { recursive: true });
  expect(sweep(0, true)).toEqual([old]);
  expect([sweep(169, false, [used, old]), existsSync(join(old!, 'unused'))]).toEqual([[], false]);
});
