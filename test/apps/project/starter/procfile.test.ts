import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { procfileManifest } from '../../../../src/apps/project/starter/procfile.ts';
import { folder, useProjectFolder, write } from '../project-folder.ts';

useProjectFolder();

it('converts processes and the release line, and omits a console', () => {
  write({
    Procfile:
      '\ufeff# shop\r\nweb: serve -b :$PORT # x\r\n\r\nMail_Queue:mail "a: b"\r\nrelease: migrate\nconsole: irb',
  });
  expect(parse(procfileManifest(folder) ?? '')).toEqual({
    prepare: 'migrate',
    processes: { web: { run: 'serve -b :$PORT # x' }, 'mail-queue': { run: 'mail "a: b"' } },
  });
});

it('keeps the default process if there is only a release line', () => {
  write({ Procfile: 'release: migrate' });
  expect(procfileManifest(folder)).toBe('prepare: migrate\n');
});

it('gives no manifest without a Procfile', () => {
  expect(procfileManifest(folder)).toBeNull();
});

it.each([
  ['web: a\nserve', 'Procfile:2: expected NAME: COMMAND'],
  ['web:', 'Procfile:1: expected NAME: COMMAND'],
  ['web: a\nweb: b', 'Procfile:2: web is defined twice'],
])('refuses %j', (Procfile, message) => {
  write({ Procfile });
  expect(() => procfileManifest(folder)).toThrow(message);
});
