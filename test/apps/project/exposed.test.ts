import { expect, it } from 'vitest';
import { exposedPort } from '../../../src/apps/project/program/exposed.ts';

it.each([
  [[4369, 5671, 5672, 15_691, 15_692, 25_672], false, 5672],
  [[4369, 5672, 15_672], true, null],
  [[80, 5672], false, null],
])('an image that exposes %j (with routes: %s) gets the port %s', (exposed, hasRoutes, port) => {
  expect(exposedPort({ exposed, mode: 'image' } as never, hasRoutes)).toBe(port);
});
