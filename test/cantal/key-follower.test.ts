import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { fewSeries, keyFollower } from '../../src/cantal/key-follower.ts';
import { pathTable } from '../../src/cantal/sinks/carbon/path-table.ts';
import { SeriesKind } from '../../src/native/scanner.ts';
import { until } from '../support/until.ts';
import { memoryScanner } from './memory-scanner.ts';

it('reads only the key of a reused id, and leaves the index and the paths for Graphite correct', async () => {
  const names = ['a', 'b', 'c'];
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(4), fc.constantFrom(...names)), { maxLength: 30 }), (changes) => {
      const scanner = memoryScanner();
      const metrics = Array<string>(5).fill('a');
      for (const metric of metrics) scanner.series({ metric }, SeriesKind.integer);
      const { index, follow } = keyFollower(scanner, false);
      follow();
      const key = vi.spyOn(scanner, 'key');
      for (const [id, metric] of changes) {
        scanner.reuse(id, { metric });
        metrics[id] = metric;
        follow();
        expect(new Set(index.values('metric'))).toEqual(new Set(metrics));
        for (const name of names)
          expect(index.withLabel('metric', name)).toEqual(metrics.flatMap((each, at) => (each === name ? [at] : [])));
        const { ids, slots, paths } = pathTable(index, '', (labels) => [labels.metric ?? '']);
        expect(ids.map((each, at) => [each, slots[at]]).sort()).toEqual(
          metrics.map((name, at) => [at, paths.numberOf(name)]),
        );
      }
      expect(key).toHaveBeenCalledTimes(changes.length);
    }),
  );
});

it('indexes a burst of new series over several turns of the event loop', async () => {
  const scanner = memoryScanner();
  const { index, follow } = keyFollower(scanner, true);
  follow();
  for (let n = 0; n <= fewSeries; n++) scanner.series({ metric: `m${n}` }, SeriesKind.integer);
  for (let call = 0; call < 20; call++) follow();
  expect(index.ids().length).toBeLessThan(fewSeries / 4);
  await until(() => index.ids().length === fewSeries + 1);
});
