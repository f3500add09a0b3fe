import { describe, expect, it } from 'vitest';
import type { Defects } from '../../apps/data-model/cluster.ts';
import { edited } from '../../apps/data-model/defects.ts';
import { playScaling, type ScalingInvariant, ScalingViolation } from '../../apps/data-model/scaling-sequence.ts';
import { isThorough } from '../../support/thorough.ts';

const sequences = isThorough ? 40 : 1;

describe('a range of instances under random loads, elections and faults', { timeout: 240_000 }, () => {
  it.each(Array.from({ length: sequences }, (_, seed) => seed))('keeps all invariants with seed %d', async (seed) => {
    await playScaling(seed);
  });

  // The number is a seed that finds the defect. It only saves time: if the model changes, the search continues from it.
  it.each<[ScalingInvariant, string, number, Defects]>([
    ['minimum', 'the load alone decides', 0, edited('sizes', 'math.max(range.min, 1)', '1')],
    [
      'minimum',
      'a process gives way with all its instances',
      4,
      edited('priority', 'local least = sizes.least(range)', 'local least = 0'),
    ],
    [
      'maximum',
      'growth has no limit',
      4,
      edited(
        'sizes',
        'math.min(range.max, count)',
        'count',
        edited('autoscale', 'math.min(instances, range.max)', 'instances'),
      ),
    ],
    [
      'no oscillation',
      'it shrinks with the last seconds',
      1,
      edited(
        'autoscale',
        'size.grown + time.scaled(round, calm_ms)',
        '0',
        edited('autoscale', 'demand.peak / demand.target', 'demand.now / demand.target'),
      ),
    ],
    ['no oscillation', 'it forgets short peaks', 1, edited('autoscale', 'load.peak or load.mean', 'load.mean')],
    [
      'a new leader changes nothing',
      'a host without a report has no load',
      0,
      edited('autoscale', 'local has_share = host.alive and', 'local has_share = host.has_reported and'),
    ],
    ['it follows', 'a process never grows back', 1, edited('priority', 'then size.resumes = nil end', 'then end')],
  ])('finds a violation of "%s" if %s', async (invariant, _, first, defects) => {
    let found = false;
    for (let seed = first; seed < first + 20 && !found; seed++) {
      found = await playScaling(seed, defects).then(
        () => false,
        (error) => error instanceof ScalingViolation && error.invariant === invariant,
      );
    }
    expect(found).toBe(true);
  });
});
