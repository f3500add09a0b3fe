import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { skippedSummary } from '../../scripts/skipped.mjs';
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
    expect(skippedSummary(readFileSync(list, 'utf8'))).toBe(`
Skipped:
  clones: git, ps, pgrep are missing (apt-get install git procps)
  keys: needs root
Packages that enable more tests: apt-get install git procps
`);
    rmSync(folder, { recursive: true });
  });

  it('says nothing where nothing was skipped', () => {
    expect(skippedSummary('')).toBe('');
  });
});
