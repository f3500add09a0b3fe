import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { appsLibrary } from '../src/apps/policy/library.ts';
import type { Json, JsonObject } from '../src/base/json.ts';
import { packageRoot } from '../src/native/load.ts';
import type { Member } from '../src/verwalter/ports.ts';
import { type InputParts, schedulerInput } from '../src/verwalter/round/input.ts';
import { runInput } from '../src/verwalter/round/run-input.ts';
import { defaultLimits, runScheduler } from '../src/verwalter/scheduler/engine.ts';
import { type SchedulerRunner, startRunner } from '../src/verwalter/scheduler/runner.ts';
import { ModelCluster, releaseOf } from '../test/support/model-cluster.ts';
import { nativeLua, nativeName } from './native-lua.ts';
import { itself, Peers } from './peers.ts';
import { type BenchRow, benchRow, median, type OwnFigure } from './row.ts';
import mainLua from './scheduler.lua';

interface Size {
  readonly nodeCount: number;
  readonly roleCount: number;
  readonly instanceCount: number;
  /** Between two runs of the peer. */
  readonly rounds: number;
}

const large: Size = { nodeCount: 1000, roleCount: 50, instanceCount: 10_000, rounds: 3 };
const small: Size = { nodeCount: 20, roleCount: 8, instanceCount: 200, rounds: 50 };
/** A busy machine must not end the benchmark. */
const limits = { ...defaultLimits, timeLimitMs: 60_000 };
const turns = 3;
const sources = { 'main.lua': mainLua };
const now = 1_800_000_000_000;

/** Processor time of this process, comparable with os.clock() in Lua. Other load on the machine does not affect it. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function hex(index: number): string {
  return index.toString(16).padStart(32, '0');
}
function hostOf(index: number): string {
  return `node${String(index).padStart(4, '0')}`;
}

type Cluster = Pick<InputParts, 'members' | 'runtime' | 'metrics'>;

function clusterOf({ nodeCount, roleCount, instanceCount }: Size): Cluster {
  const members = Array.from(
    { length: nodeCount - 1 },
    (_, index): Member => ({
      id: hex(index + 1),
      addr: `10.0.${(index + 1) >> 8}.${(index + 1) & 255}:8379`,
      hostname: hostOf(index + 1),
      name: `${hostOf(index + 1)}.example.org`,
      knownSince: now - 86_400_000,
      lastReportDirect: now - 300 - index,
      liveness: 'alive',
      schedule: { timestamp: now - 5000, hash: 'a'.repeat(64), origin: hex(0) },
      errors: 0,
    }),
  );

  const runtime: JsonObject = {
    nodes: Object.fromEntries(
      Array.from({ length: nodeCount }, (_, index): [string, Json] => [
        hostOf(index),
        { cpu: 8000, memory: 32_768, labels: { zone: `z${index % 3}`, disk: index % 2 === 0 ? 'ssd' : 'hdd' } },
      ]),
    ),
    roles: Object.fromEntries(
      Array.from({ length: roleCount }, (_, index): [string, Json] => [
        `role${String(index).padStart(2, '0')}`,
        {
          count: instanceCount / roleCount,
          cpu: 100 + ((index * 37) % 300),
          memory: 256 + ((index * 91) % 1024),
          image: `app-v1.${index}`,
          labels: index % 5 === 0 ? { disk: 'ssd' } : {},
          max_per_node: 4,
        },
      ]),
    ),
  };

  /** Two rules per node with six samples each, as cantal answers them. */
  const metrics: JsonObject = Object.fromEntries(
    Array.from({ length: nodeCount }, (_, index): [string, Json] => {
      const series = (base: number): Json => [
        'SingleSeries',
        {},
        ['Float', [0, 1, 2, 3, 4, 5].map((age) => base + ((index * 7 + age) % 13) / 7)],
        [0, 1, 2, 3, 4, 5].map((age) => now - age * 2000),
      ];
      return [hex(index), { errors: series(0), requests: series(100) }];
    }),
  );
  return { members, runtime, metrics };
}

function inputOf({ members, runtime, metrics }: Cluster, last: JsonObject): JsonObject {
  return schedulerInput({
    nowMs: now,
    self: { id: hex(0), addr: '10.0.0.0:8379', hostname: hostOf(0), name: hostOf(0) },
    epoch: 7,
    reason: 'timer',
    members,
    parents: [{ timestamp: now - 5000, hash: 'a'.repeat(64), origin: hex(0), data: last }],
    parentsMeta: [],
    actions: [],
    runtime,
    metrics,
    metricsCollectedAtMs: now,
    metricsMissing: [],
    previous: { hash: 'a'.repeat(64), timestamp: now - 5000, durationMs: 300 },
  });
}

interface Lap {
  readonly ms: number;
  readonly data: JsonObject;
  readonly hash: string;
}

/** A round as the leader performs it, from assembling the input to the checked schedule. Counts all threads. */
async function lap(runner: SchedulerRunner, cluster: Cluster, last: JsonObject): Promise<Lap> {
  const started = cpuMs();
  const input = inputOf(cluster, last);
  const { outcome } = await runInput({ runner, sources, input, strictScheduler: false, strictSchedule: true });
  if (!outcome.ok) throw new Error(outcome.error);
  return { ms: cpuMs() - started, data: outcome.data, hash: outcome.hash };
}

function row(figure: string, value: number, unit = 'ms'): OwnFigure {
  return { bench: 'scheduler', figure, value, unit };
}

/** Rounds that change nothing, in turns with the peer. */
async function atRest(runner: SchedulerRunner, size: Size, first: Lap): Promise<{ own: OwnFigure; peers: Peers }> {
  const cluster = clusterOf(size);
  const peers = new Peers();
  const times: number[] = [];
  // Turn 0 warms up.
  for (let turn = 0; turn <= turns; turn++) {
    for (let round = 0; round < size.rounds; round++) {
      const { ms, hash } = await lap(runner, cluster, first.data);
      if (hash !== first.hash) throw new Error('a round that changes nothing gave another schedule');
      if (turn > 0) times.push(ms);
    }
    if (turn > 0) await peers.measure(nativeName, () => nativeLua([inputOf(cluster, first.data)], size.rounds));
  }
  const what = `${size.nodeCount} nodes, ${size.instanceCount} instances, ${size.roleCount} roles`;
  return { own: row(`CPU time of a round that changes nothing, ${what}`, median(times)), peers };
}

/** Each round has another number of instances, so that nothing of the last one can be reused. */
async function placingMs(runner: SchedulerRunner): Promise<number> {
  const times: number[] = [];
  for (let round = 1; round <= large.rounds; round++) {
    const cluster = clusterOf({ ...large, instanceCount: large.instanceCount + round * large.roleCount });
    times.push((await lap(runner, cluster, {})).ms);
  }
  return median(times);
}

async function partsOf(input: JsonObject): Promise<readonly BenchRow[]> {
  const runs = [];
  for (let round = 0; round < 5; round++) {
    const run = await runScheduler({ sources, input, seed: 1 }, limits, cpuMs);
    if (!run.ok) throw new Error(run.message);
    runs.push(run);
  }
  const times = runs.map((run) => run.times);
  const parts = [
    ['vm', 'a VM made'],
    ['input', 'input into Lua'],
    ['lua', 'main.lua itself'],
    ['output', 'output out of Lua'],
  ] as const;
  return [
    ...parts.map(([part, name]) => benchRow(row(`of it: ${name}`, median(times.map((each) => each[part]))))),
    benchRow(row('memory of the VM', Math.max(...runs.map((run) => run.memoryBytes)) / 2 ** 20, 'MiB'), {
      maxValue: 256,
    }),
  ];
}

/** The included scheduler, after all apps have been deployed. */
async function appsRow(runner: SchedulerRunner): Promise<BenchRow> {
  const model = new ModelCluster(50);
  await model.round(
    ...Array.from({ length: 200 }, (_, index) => model.upload(releaseOf(hex(index), { app: `app${index}` }))),
  );
  for (let rounds = 0, before: unknown; model.parents[0] !== before; rounds++) {
    if (rounds === 100) throw new Error('the deployments do not end');
    before = model.parents[0];
    model.nowMs += 10_000;
    await model.round();
  }
  const instances = [...model.hosts.values()].reduce((sum, { running }) => sum + running.size, 0);
  const input = model.input([]);
  const times: number[] = [];
  for (let round = 0; round < 9; round++) {
    const started = cpuMs();
    const { outcome } = await runInput({
      runner,
      sources: model.sources,
      input,
      strictScheduler: false,
      strictSchedule: true,
    });
    if (!outcome.ok) throw new Error(outcome.error);
    times.push(cpuMs() - started);
  }
  const figure = `CPU time of a round of the included scheduler, 200 apps, ${instances} instances, 50 hosts`;
  return benchRow(row(figure, median(times)), { maxValue: 100 });
}

/** Debian's lua5.4 runs the same main.lua and modules with the same tables, without a sandbox. */
export async function measure(): Promise<readonly BenchRow[]> {
  const runner = startRunner({
    library: appsLibrary,
    workerUrl: pathToFileURL(join(packageRoot(), 'dist', 'scheduler-worker.cjs')),
    limits,
    // As in the agent.
    inlineMs: 200,
  });
  try {
    const first = await lap(runner, clusterOf(large), {});
    const many = await atRest(runner, large, first);
    const placing = await placingMs(runner);
    const few = await atRest(runner, small, await lap(runner, clusterOf(small), {}));
    const more = few.own.value - median(few.peers.values(nativeName));
    return [
      many.peers.row(many.own, nativeName, itself, { maxRatio: 3, maxValue: 1000 }),
      ...(await partsOf(inputOf(clusterOf(large), first.data))),
      benchRow(row('CPU time of a round that places everything', placing), { maxValue: 1000 }),
      benchRow(row('CPU time of the same as the first round of a process, compiling included', first.ms), {
        maxValue: 1000,
      }),
      few.peers.row(few.own, nativeName, itself),
      ...(Number.isNaN(more) ? [] : [benchRow(row('of it: more than the peer', more), { maxValue: 3 })]),
      await appsRow(runner),
    ];
  } finally {
    await runner.stop();
  }
}
