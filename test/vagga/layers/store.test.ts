import { setImmediate } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { containerAddon } from '../../../src/native/container.ts';
import { layerStore, layersInUse, openSession, withStore } from '../../../src/vagga/build/layers/store.ts';
import { scratchFolder } from '../../support/scratch.ts';

it('lists the layers in use while another build ends', async () => {
  const { dir, remove } = scratchFolder('layers-', 'disk');
  onTestFinished(remove);
  const store = layerStore(dir);
  const session = await openSession(store);
  const { tryLock } = containerAddon();
  const spy = vi.spyOn(containerAddon(), 'tryLock').mockImplementationOnce((path) => {
    const held = tryLock(path);
    session.end();
    return held;
  });
  expect(layersInUse(store)).toEqual(new Set());
  expect(spy).toHaveReturnedWith(null);
});

it('calls of one process take the lock in turn without polling, also after a failure', async () => {
  const { dir, remove } = scratchFolder('layers-', 'disk');
  onTestFinished(remove);
  const store = layerStore(dir);
  const calls = [() => 'first', () => JSON.parse('{'), () => 'last'].map((run) =>
    withStore(store, run).catch(() => 'failed'),
  );
  expect(await Promise.race([Promise.all(calls), setImmediate('still waiting')])).toEqual(['first', 'failed', 'last']);
});
