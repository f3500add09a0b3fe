import type { Grounds } from '../../src/apps/forecast/forecast.ts';
import { includedScheduler } from '../../src/apps/policy/library.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { runInput } from '../../src/verwalter/round/run-input.ts';
import type { ModelCluster } from './model-cluster.ts';
import { runWithApps } from './run-with-apps.ts';

/** What the leader with this input would base a forecast on. */
export function groundsOfInput(
  input: JsonObject,
  hosts: number,
  sources: ModelCluster['sources'] = { 'main.lua': includedScheduler },
): Grounds {
  const parts = { runner: { run: runWithApps }, sources, strictScheduler: true, strictSchedule: true };
  let rounds = 0;
  return {
    input,
    election: { known: hosts, allowMinority: false, minCluster: 1, expectedPeers: null },
    isOwnScheduler: sources['main.lua'] !== includedScheduler,
    run: async (next) => (await runInput({ ...parts, input: next })).outcome,
    hasTime: () => ++rounds < 200,
  };
}

export function groundsOf(model: ModelCluster): Grounds {
  return groundsOfInput(model.input([]), model.hosts.size, model.sources);
}
