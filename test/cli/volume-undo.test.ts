import { expect, it } from 'vitest';
import type { SnapshotView } from '../../src/apps/storage/model/view.ts';
import { hostsOfLastRemoval } from '../../src/cli/apps/volume/naming.ts';

function hostsOf(...snapshots: readonly (readonly [host: string, atMs: number, removedAtMs: number | null])[]) {
  return hostsOfLastRemoval({
    snapshots: snapshots.map(
      ([host, atMs, removedAtMs]) => ({ hosts: [host], atMs, removedAtMs }) as unknown as SnapshotView,
    ),
  });
}

it('undoes only the last removal of a volume that has existed twice', () => {
  expect(hostsOf(['web1', 10, 20], ['web2', 30, 40], ['web2', 41, 40])).toEqual(['web2']);
});

it('undoes a removal on all hosts that took part, even at different times', () => {
  expect(hostsOf(['copy', 10, 90], ['home', 21, 20])).toEqual(['copy', 'home']);
  expect(hostsOf(['web1', 10, null])).toEqual([]);
});
