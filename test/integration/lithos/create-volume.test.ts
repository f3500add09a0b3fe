import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createVolumeFolder } from '../../../src/lithos/volumes/create.ts';
import { startWork } from '../../../src/lithos/volumes/work.ts';
import { createTestPool, detachPool, poolsObstacle } from '../../support/cluster/pool.ts';
import { skipped } from '../../support/skipped.ts';

const obstacle = poolsObstacle();

it.skipIf(skipped(obstacle === null, 'the creation of a subvolume', obstacle ?? ''))(
  'creates a subvolume with its owner',
  { timeout: 60_000 },
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'create-volume-'));
    const root = join(dir, 'volumes');
    onTestFinished(() => {
      detachPool(root);
      rmSync(dir, { recursive: true });
    });
    await createTestPool(root);
    const work = startWork(() => true);
    await createVolumeFolder(join(root, 'data'), 'subvolume', { uid: 7, gid: 7, mode: 0o700 }, work);
    // The inode of the root of every subvolume.
    expect(statSync(join(root, 'data')).ino).toBe(256);
    expect(statSync(join(root, 'data')).uid).toBe(7);
  },
);
