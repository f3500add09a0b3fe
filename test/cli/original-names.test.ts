import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { currentWords } from '../../src/cli/program/original-names.ts';
import { packageRoot } from '../../src/native/load.ts';

describe('command lines of the original programs', () => {
  it.each([
    [
      ['lithos_switch', 'web', '/tmp/x.yaml'],
      ['lithos', 'switch', 'web', '/tmp/x.yaml'],
    ],
    [
      ['lithos_check', '-T', 'web', '--alternate-config', 'x'],
      ['lithos', 'check', '--sandbox', 'web', '--alternate-config', 'x'],
    ],
    [
      ['lithos_check', '--sandbox-name=web'],
      ['lithos', 'check', '--sandbox=web'],
    ],
    [
      ['lithos_cmd', 'web', 'shell', '-T'],
      ['lithos', 'cmd', 'web', 'shell', '-T'],
    ],
    [
      ['lithos_ps', '--version'],
      ['lithos', '--version'],
    ],
    [
      ['verwalter', '--host', '10.0.0.1', '--log-id', '--override-machine-id=ab'],
      ['agent', '--host', '10.0.0.1', '--machine-id=ab'],
    ],
    [
      ['verwalter', '--help'],
      ['verwalter', '--help'],
    ],
    [
      ['verwalter', 'check', '-x'],
      ['verwalter', 'check', '-x'],
    ],
    [
      ['lithos', 'ps'],
      ['lithos', 'ps'],
    ],
    [[], []],
  ])('%j', (words, now) => {
    expect(currentWords(words)).toEqual(now);
  });
});

describe('links of these names', () => {
  let folder: string;
  const bin = join(packageRoot(), 'bin');
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'original-names-'));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it.each(['stellwerk', 'stellwerk.js'])('to bin/%s are programs', (target) => {
    const called = (name: string, ...args: readonly string[]) => {
      const link = join(folder, name);
      rmSync(link, { force: true });
      symlinkSync(join(bin, target), link);
      const { status, stdout, stderr } = spawnSync(link, args, { encoding: 'utf8' });
      return { status, said: stdout + stderr };
    };
    for (const name of ['tree', 'switch', 'check', 'cmd', 'ps']) {
      expect(called(`lithos_${name}`, '--help')).toMatchObject({
        status: 0,
        said: expect.stringMatching(new RegExp(`^Usage: lithos ${name} `)),
      });
    }
    writeFileSync(join(folder, 'c.yaml'), 'kind: Daemon\n');
    const refused = called('lithos_check', '--check-container', join(folder, 'c.yaml'));
    expect(refused).toMatchObject({ status: 1, said: expect.stringContaining('c.yaml') });
    expect(called('verwalter', '--host', 'nowhere')).toMatchObject({ said: expect.stringContaining('nowhere') });
    expect(called('verwalter', '--help').said).toMatch(/^Usage: (stellwerk )?verwalter/);
  });
});
