import { expect, it } from 'vitest';
import { concernsOf, type Deviation } from '../../src/cantal/concerns.ts';

const gib = 2 ** 30;
const seen = (metric: string, value: number, more: Partial<Deviation> = {}, cgroup?: string): Deviation => ({
  labels: { metric, ...(cgroup && { cgroup }) },
  score: 20,
  lastedMs: 90_000,
  value,
  ...more,
});

it('ignores deviations that are small, short, harmless or of an obscure series', () => {
  const noise = [
    seen('cgroup.cpu.usage', 40_000),
    seen('cgroup.memory.working_set', gib, { lastedMs: 20_000 }),
    seen('cgroup.memory.working_set', gib, { score: -20 }),
    seen('memory.MemAvailable', gib),
    seen('vm.pgfault', 1e6),
  ];
  expect(concernsOf(noise)).toEqual(noise.map(() => null));
});

it('names the innermost cgroup that uses much more', () => {
  const memory = (cgroup: string) => seen('cgroup.memory.working_set', gib, {}, cgroup);
  expect(concernsOf([memory('system'), memory('system.lithos.shop:web.0')])).toEqual([
    null,
    'Much more memory is in use',
  ]);
});

it('names falling space and rising errors', () => {
  expect(concernsOf([seen('fs.avail', gib, { score: -15 }), seen('http.errors', 4)])).toEqual([
    'Free disk space has fallen sharply',
    'Errors have risen',
  ]);
});
