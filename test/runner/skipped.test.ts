import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { longReason, nativeSkips, readSkips, skippedSummary, unexpectedSkips } from '../../scripts/tests/skipped.mjs';
import { missingPrograms, skipped } from '../support/skipped.ts';

describe('the end of npm test', () => {
  afterEach(() => vi.unstubAllEnvs());

  it('lists what was skipped, and the packages that would enable it', () => {
    const folder = mkdtempSync(join(tmpdir(), 'skipped-'));
    const list = join(folder, 'list');
    vi.stubEnv('STELLWERK_SKIPPED', list);
    // Without any program on the path.
    vi.stubEnv('PATH', folder);
    const reason = missingPrograms('git', 'ps', 'pgrep');
    vi.unstubAllEnvs();
    vi.stubEnv('STELLWERK_SKIPPED', list);
    expect(skipped(reason === null, 'clones', reason ?? '')).toBe(true);
    expect(skipped(false, 'keys', 'needs root')).toBe(true);
    expect(skipped(false, 'keys', 'needs root')).toBe(true);
    expect(skipped(true, 'all else', '')).toBe(false);
    expect(skippedSummary(readSkips(readFileSync(list, 'utf8'), []))).toBe(`
Skipped:
  clones: git, ps, pgrep are missing (apt-get install git procps)
  keys: needs root
Packages that enable more tests: apt-get install git procps
`);
    expect(readSkips(readFileSync(list, 'utf8'), [])[0]?.file).toBe('test/runner/skipped.test.ts');
    rmSync(folder, { recursive: true });
  });

  it('says nothing where nothing was skipped', () => {
    expect(skippedSummary([])).toBe('');
  });
});

describe('CI', () => {
  const record = (file: string, failed = false) => ({
    file,
    failed,
    tests: [{ name: 'one', state: 'skipped', ms: 0 }],
  });

  it('accepts a C++ test that the processor cannot run, but not one that lacks a program', () => {
    const log = `[ RUN      ] Kernels/EveryKernel.GivesShorterDigests/2
native/hash/test/blake2b_test.cc:44: Skipped
this processor lacks the instructions
[  SKIPPED ] Kernels/EveryKernel.GivesShorterDigests/2 (0 ms)
[ RUN      ] PacketFilter.Counts
native/container/test/packet_filter_test.cc:108: Skipped
nft is missing

[  SKIPPED ] PacketFilter.Counts (0 ms)
[  SKIPPED ] 1 test, listed below:
`;
    expect(nativeSkips(log)).toHaveLength(2);
    expect(unexpectedSkips(nativeSkips(log))).toEqual([
      { file: 'native', what: 'C++ tests of PacketFilter', reason: 'nft is missing' },
    ]);
  });

  it('accepts listed skips and long tests, but not a missing program', () => {
    const text = `a\tthe OpenTelemetry collector\tnone\nb\tRPM\t${longReason}\nc\trouting\tnginx is missing\n`;
    const skips = readSkips(text, [record('a'), record('b'), record('c')]);
    expect(unexpectedSkips(skips)).toEqual([{ file: 'c', what: 'routing', reason: 'nginx is missing' }]);
    expect(skippedSummary(skips)).toContain('RPM: only in npm run test:long');
  });

  it('refuses a skip without a reason, unless a failure has caused it', () => {
    expect(unexpectedSkips(readSkips('', [record('a'), record('b', true)]))).toEqual([
      { file: 'a', what: 'one', reason: 'a gives no reason', isSilent: true },
    ]);
  });
});
