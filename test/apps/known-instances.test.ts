import { expect, it } from 'vitest';
import { knowsInstances } from '../../src/apps/host/instances.ts';
import type { AppsState } from '../../src/apps/model/state.ts';

it('a host that runs apps reports no instances until it has a schedule', () => {
  const [app, router] = [{ sandbox: 'app@shop' }, { sandbox: 'stellwerk-router' }];
  expect(knowsInstances(null, [router, app])).toBe(false);
  expect(knowsInstances({} as AppsState, [router, app])).toBe(true);
  expect(knowsInstances(null, [router]), 'a new host').toBe(true);
});
