import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { copyFolder } from '../../src/cli/host/setup/service.ts';
import { packageRoot } from '../../src/native/load.ts';

it('installs the units of an archive with their drop-in folders', () => {
  const [from, to] = [join(packageRoot(), 'packaging/systemd'), mkdtempSync(join(tmpdir(), 'units-'))];
  onTestFinished(() => rmSync(to, { recursive: true }));
  copyFolder(from, to);
  expect(readdirSync(to, { recursive: true }).sort()).toEqual(readdirSync(from, { recursive: true }).sort());
});
