import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { spaceFindings, withVolumes } from '../../../src/agent/problems/space.ts';
import { measureDisks } from '../../../src/lithos/volumes/disks.ts';

const disk = {
  path: '/srv/shop/data',
  volumes: ['app@shop/data'],
  bytes: 1000,
  freeBytes: 0,
  inodes: 0,
  freeInodes: 0,
};
const scanned = (mount: string, all: number, free: number) =>
  ({ what: 'disk', mount, all, free, shrinkPerMs: null }) as const;
const messagesOf = (...given: Parameters<typeof withVolumes>) =>
  spaceFindings({ spaces: withVolumes(...given) }).map(({ message }) => message);

it('names the volumes of a full disk that the scan knows, in one problem', () => {
  expect(messagesOf([scanned('/', 1000, 900), scanned('/srv', 1000, 0)], [disk])).toEqual([
    'Disk space on /srv runs out: 0 B of 1000 B left. It has the volume shop/data',
  ]);
});

it('reports a disk that only the tree sees, and its inodes', () => {
  expect(messagesOf([scanned('/', 5000, 4000)], [{ ...disk, inodes: 50 }])).toEqual([
    'Disk space on /srv/shop/data runs out: 0 B of 1000 B left. It has the volume shop/data',
    'Inodes on /srv/shop/data run out: 0 of 50 left. It has the volume shop/data',
  ]);
});

it('measures each file system with volumes once', async () => {
  const top = mkdtempSync(join(tmpdir(), 'disks-'));
  onTestFinished(() => rmSync(top, { recursive: true }));
  for (const path of ['a/one', 'a/two', 'a/lost+found', 'b/one']) mkdirSync(join(top, path), { recursive: true });
  writeFileSync(join(top, 'a/file'), '');
  const dirs = new Map(['a', 'b', 'missing'].map((name) => [name, join(top, name)]));
  const bytes = Number(execFileSync('df', ['-B1', '--output=size', top], { encoding: 'utf8' }).split('\n')[1]);
  expect(await measureDisks({ tops: [top], dirs })).toMatchObject([
    { path: top, volumes: ['a/one', 'a/two', 'b/one'], bytes },
  ]);
});
