import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { writtenNotes } from '../../src/apps/deployment/cluster/written.ts';
import type { DesiredInstance } from '../../src/lithos/instance/desired.ts';
import { writtenFiles } from '../../src/lithos/written/shell.ts';
import { scratchFolder } from '../support/scratch.ts';

vi.mock('../../src/lithos/written/disk.ts', () => ({ canHoldOverlay: () => false }));

it('the tree logs that a file system cannot keep written files, if a container asks for that', () => {
  const { dir: root, remove } = scratchFolder('written-');
  onTestFinished(remove);
  const warn = vi.fn();
  const files = writtenFiles({
    stateDir: root,
    root: () => root,
    instances: () => new Map(),
    isWanted: () => true,
    nowMs: () => 0,
    warn,
  });
  const stem = join(root, 'web.0');
  const admit = (more: object) => files.admit({ name: 'web.0', written: { root, stem, ...more } } as DesiredInstance);
  expect([admit({}), admit({ kept: `${stem}@kept-1` })]).toEqual([[], []]);
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/^web\.0: keep-files has no effect/)]]);
});

it('status names the hosts on which keep-files has no effect', () => {
  expect(writtenNotes('shop', { instances: [], silent: {}, cannotKeep: ['web2'] })).toEqual([
    expect.stringMatching(/^On web2, instances lose their written files at each start/),
  ]);
});
