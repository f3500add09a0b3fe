import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readDecision } from '../../web/src/cluster/decision.ts';
import { fitOf, scheduleMatrix } from '../../web/src/cluster/matrix.ts';
import { containerGroups, nextSort } from '../../web/src/containers/container-list.ts';
import { simulatedOverview } from './simulated.ts';

const overview = simulatedOverview(1_764_000_000_000, 1);
const { nodes } = overview;
const data = overview.schedule?.data;

describe('desired and running instances', () => {
  it('counts each process on each host and over all', () => {
    const worker = scheduleMatrix(nodes, data).find((row) => row.process === 'worker');
    expect(worker?.cells).toEqual([
      { wanted: 2, running: 2 },
      { wanted: 2, running: 1 },
      { wanted: 1, running: 1 },
    ]);
    expect(worker?.total).toEqual({ wanted: 5, running: 4 });
  });

  it('shows running processes with unknown desired counts if there is no schedule', () => {
    expect(scheduleMatrix(nodes, null).find((row) => row.process === 'web')?.total).toEqual({
      wanted: null,
      running: 10,
    });
  });

  it('includes a running process that is not scheduled', () => {
    const web = scheduleMatrix(nodes, {}).find((row) => row.process === 'web');
    expect(web && fitOf(web.total)).toBe('surplus');
  });

  it('survives a schedule of any shape', async () => {
    const shapes = fc.oneof(fc.jsonValue(), fc.record({ nodes: fc.dictionary(fc.constant('node1'), fc.jsonValue()) }));
    await fc.assert(
      fc.property(shapes, (value) => scheduleMatrix(nodes, value).every((row) => row.cells.length === 3)),
    );
  });
});

describe('the reading of a decision', () => {
  it('finds sentences and warnings', () => {
    const decision = readDecision(data);
    expect(decision.changes).toEqual(['quickstart: 7200 requests/min is at or below 10000: 10 web, 5 worker']);
    expect(decision.notes).toEqual([
      { level: 'warning', where: 'quickstart on node3', text: 'suspect for 6 s; its share moves after 30 s' },
    ]);
  });

  it('survives data of any shape', async () => {
    const part = fc.jsonValue();
    const shapes = fc.oneof(
      part,
      fc.record({ changes: part, warnings: part, explain: part, state: part, roles: part }),
    );
    await fc.assert(fc.property(shapes, (value) => Array.isArray(readDecision(value).changes)));
  });
});

describe('the list of containers', () => {
  it('keeps those that contain every word, over name, host and state', () => {
    const groups = containerGroups(nodes, 'worker waiting', { key: 'name', descending: false });
    expect(groups.map((group) => [group.process, group.rows.length, group.running])).toEqual([['worker', 1, 0]]);
  });

  it('sorts unknown values last in both directions', () => {
    for (const descending of [false, true]) {
      const worker = containerGroups(nodes, 'worker', { key: 'cpu', descending })[0];
      expect(worker?.rows.at(-1)?.container.phase).toBe('waiting');
    }
  });

  it('sorts numbers descending first and reverses on the second click', () => {
    const first = nextSort({ key: 'name', descending: false }, 'memory');
    expect(first).toEqual({ key: 'memory', descending: true });
    expect(nextSort(first, 'memory').descending).toBe(false);
  });
});
