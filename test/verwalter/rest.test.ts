import { expect, it, onTestFinished } from 'vitest';
import { appsLibrary, includedScheduler } from '../../src/apps/policy/library.ts';
import { appsPolicy } from '../../src/apps/policy/policy.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { isResting, longestRestMs, type RestParts, restAfter } from '../../src/verwalter/round/rest.ts';
import type { RoundResult } from '../../src/verwalter/round/round.ts';
import { sourcesOf } from '../../src/verwalter/scheduler/sources.ts';
import { until } from '../support/until.ts';
import { startOneNode } from './one-node.ts';
import { bundleWorker } from './worker-bundle.ts';

it('runs the included scheduler only while its input changes, and any other one in each round', async () => {
  const worker = await bundleWorker();
  onTestFinished(worker.remove);
  let hosts: JsonObject = {};
  const verwalter = { roundIntervalMs: 10, hosts: () => hosts };
  const node = await startOneNode({
    files: { 'config/.keep': '' },
    workerUrl: worker.url,
    verwalter,
    routes: () => [],
  });
  onTestFinished(node.stop);
  const rests = async (): Promise<boolean> => {
    const [input, before] = [node.verwalter.lastInput(), node.verwalter.counts().roundsSucceeded];
    await until(() => node.verwalter.counts().roundsSucceeded >= before + 3);
    return input !== null && node.verwalter.lastInput() === input;
  };
  await until(rests);
  hosts = { n1: { id: 'a', cpu: 2, memory: 2 ** 30, apps: { address: '10.0.0.1' } } };
  await until(() => JSON.stringify(node.verwalter.schedule()).includes('10.0.0.1'));
  await until(rests);
  node.put('config/scheduler/v1/main.lua', `${includedScheduler}\n-- changed`);
  await until(() => node.verwalter.schedulerKind() === 'own');
  expect([await rests(), await rests()]).toEqual([false, false]);
});

it('ends a rest at the time that the scheduler has asked for, and if the clock is set back', () => {
  const parts: RestParts = {
    effect: {
      ...{ kind: 'start-round', round: 1, epoch: 1, reason: 'timer', parentsMeta: [], actions: [] },
      parents: [{ hash: 'h', timestamp: 1, origin: 'a', data: {} }],
    },
    ...{ sources: sourcesOf({ 'main.lua': includedScheduler }, appsLibrary), members: [], runtime: {}, drained: {} },
  };
  const restsAt = (state: JsonObject, times: readonly number[]): readonly boolean[] => {
    const outcome = { ok: true, hash: 'h', data: { state: { 'stellwerk/apps': state } } };
    const rest = restAfter(parts, { atMs: 100, outcome } as unknown as RoundResult, appsPolicy);
    return times.map((nowMs) => rest !== null && isResting(rest, parts, nowMs));
  };
  expect(restsAt({ wake: 500 }, [99, 499, 500])).toEqual([false, true, false]);
  expect(restsAt({}, [longestRestMs, longestRestMs + 100])).toEqual([true, false]);
});
