import { expect, it } from 'vitest';
import { presentHostBackup } from '../../src/formats/host-backup.ts';

const dir = '/var/lib/stellwerk/volumes';

it.each([
  [[], dir],
  [[{ path: dir, kind: 'folder' }], dir],
  [[{ path: dir, kind: 'link', target: '../../../srv/volumes' }], '/srv/volumes'],
])('finds the volumes of a backup of version 0.2.0 with the entries %j in %s', (entries, realDir) => {
  const present = presentHostBackup({ format: 1, entries });
  expect(present).toEqual({ format: 1, entries, volumes: { dir, realDir, records: {} } });
  expect(presentHostBackup(present)).toBe(present);
});
