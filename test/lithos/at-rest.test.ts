// The tree examines only what may have changed.
import { describe, expect, it } from 'vitest';
import { isListingDue } from '../../src/lithos/doors/programs.ts';
import type { NetworkWish } from '../../src/lithos/doors/wish.ts';
import { openKernelFile } from '../../src/lithos/instance/kernel-file.ts';
import { oomKillWatch } from '../../src/lithos/instance/oom-kills.ts';
import { growingFiles } from '../../src/lithos/logs/growing-files.ts';

describe('the sockets of a container whose counts are unchanged', () => {
  const wish = { door: { port: 20_000, target: null, drainMs: 0 } } as NetworkWish;
  const lease = { wish, isOpen: true, ports: ['80/tcp'] };
  const run = { firstSeen: new Map([['80/tcp', 0]]), changedMs: 0, listedMs: 3_600_000 };

  it('are listed at pauses that double after a change, up to five minutes', () => {
    expect(isListingDue(lease, { ...run, listedMs: 4_000 }, 7_000)).toBe(false);
    expect(isListingDue(lease, { ...run, listedMs: 4_000 }, 8_000)).toBe(true);
    expect(isListingDue(lease, run, run.listedMs + 299_000)).toBe(false);
    expect(isListingDue(lease, run, run.listedMs + 300_000)).toBe(true);
  });

  it('are listed at each look while the door is shut or a port does not count yet', () => {
    expect(isListingDue({ ...lease, isOpen: false }, run, run.listedMs + 1)).toBe(true);
    expect(isListingDue({ ...lease, ports: [] }, run, run.listedMs + 1)).toBe(true);
  });
});

it('reads the counters of cgroups only around an OOM kill on the host', () => {
  const kills = [3, 3, 3, 3, 4, 4, 4];
  const watch = oomKillWatch({ read: () => `pgfault 9\noom_kill ${kills.shift()}\n`, close() {} });
  expect(Array.from({ length: 7 }, watch)).toEqual([true, true, false, false, true, true, false]);
  expect(Array.from({ length: 3 }, oomKillWatch(null))).toEqual([true, true, true]);
});

it('reads a file of the kernel beyond its first page, and from its start each time', () => {
  const file = openKernelFile('/proc/self/smaps');
  expect(file?.read().length).toBeGreaterThan(8_192);
  expect(file?.read()).toMatch(/^[0-9a-f]+-[0-9a-f]+ r/);
  file?.close();
  expect(openKernelFile('/proc/no-such-file')).toBeNull();
});

it('examines a growing log each time, and idle ones in turn', () => {
  const sizes = new Map(Array.from({ length: 100 }, (_, index) => [`${index}.log`, 0]));
  const paths = [...sizes.keys()];
  const select = growingFiles((path) => sizes.get(path) ?? -1);
  const round = () => {
    sizes.set('7.log', (sizes.get('7.log') ?? 0) + 1);
    return select(paths);
  };
  expect([round(), round()]).toEqual([paths, paths]);
  const rounds = Array.from({ length: 13 }, round);
  for (const each of rounds) expect(each).toContain('7.log');
  expect(Math.max(...rounds.map(({ length }) => length))).toBe(9);
  expect(new Set(rounds.flat()).size).toBe(100);
});
