// The included scheduler and the hosts' real decisions about images, with simulated hosts and time.

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { HostImages } from '../src/apps/host/host-images.ts';
import type { Release } from '../src/apps/model/release.ts';
import { type AppState, appsOf } from '../src/apps/model/state.ts';
import { appsLibrary } from '../src/apps/policy/library.ts';
import type { JsonObject } from '../src/base/json.ts';
import { packageRoot } from '../src/native/load.ts';
import { patchOf } from '../src/verwalter/schedule/patch.ts';
import { maxScheduleBytes } from '../src/verwalter/schedule/schedule.ts';
import { defaultLimits } from '../src/verwalter/scheduler/engine.ts';
import { type SchedulerRunner, startRunner } from '../src/verwalter/scheduler/runner.ts';
import { ModelCluster, releaseOf } from '../test/support/model-cluster.ts';
import { ModelImages } from '../test/support/model-images.ts';
import { type Aim, type BenchRow, benchRow, median } from './row.ts';

const appCount = Number(process.env.SCALE_APPS ?? 1_000);
const hostCount = Number(process.env.SCALE_HOSTS ?? 200);
/** As many as the scheduler keeps. */
const releaseCount = 5;
const withinTimeLimit: Aim = { maxValue: defaultLimits.timeLimitMs };

function row(figure: string, value: number, unit: string, aim?: Aim): BenchRow {
  return benchRow({ bench: 'scale', figure, value, unit }, aim);
}

/** Of all threads. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

function idOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 20);
}

function bytesOf(value: unknown): number {
  return JSON.stringify(value).length;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** An app of three instances that has been deployed five times. Its name and ids are placeholders. */
async function agedApp(): Promise<{ readonly state: AppState; readonly files: object }> {
  const model = new ModelCluster(3);
  for (let number = 1; number <= releaseCount; number++) {
    await model.round(model.upload(releaseOf(`image-${number}`, { app: 'template' })));
    while (model.state.apps.template?.updates[0]?.outcome === 'running') {
      model.nowMs += 10_000;
      await model.round();
    }
  }
  return { state: { ...model.state.apps.template!, instances: {}, doors: {} }, files: model.releases.template! };
}

class Fleet {
  readonly model = new ModelCluster(hostCount, 2 ** 36);
  readonly images = new ModelImages(this.model);
  /** Since the last call of `settle`. */
  rounds: { readonly ms: number; readonly patchBytes: number }[] = [];
  memoryBytes = 0;
  #lastMs = 0;

  constructor(runner: SchedulerRunner) {
    for (const [index, host] of [...this.model.hosts.values()].entries()) host.labels = { zone: `z${index % 3}` };
    this.model.runner = {
      run: async (request) => {
        const startMs = cpuMs();
        const run = await runner.run(request);
        this.#lastMs = cpuMs() - startMs;
        if (run.ok) this.memoryBytes = Math.max(this.memoryBytes, run.memoryBytes);
        return run;
      },
    };
  }

  /** Copies one real history for each app, because 5 000 deployments would take an hour. No instance has a host yet. */
  async populate(): Promise<void> {
    const { model } = this;
    const template = JSON.stringify(await agedApp());
    model.nowMs += 86_400_000;
    await model.round();
    this.images.step();
    const apps: Record<string, AppState> = {};
    for (let index = 0; index < appCount; index++) {
      const name = `app${index}`;
      const text = template.replaceAll('template', name).replace(/image-\d/g, (image) => idOf(name + image));
      const { state, files } = JSON.parse(text) as { state: AppState; files: Record<string, { release: Release }> };
      apps[name] = state;
      for (const { release } of Object.values(files)) model.upload(release);
    }
    this.images.distribute();
    model.parents = [{ state: { 'stellwerk/apps': { ...model.state, apps } } } as unknown as JsonObject];
  }

  /** Returns whether the schedule has changed. */
  async round(...buttons: readonly object[]): Promise<boolean> {
    const [before = {}] = this.model.parents;
    await this.model.round(...buttons);
    const patch = patchOf(before, this.model.parents[0]!);
    const isChanged = patch.added.length + patch.changed.length + patch.removed.length > 0;
    this.rounds.push({ ms: this.#lastMs, patchBytes: isChanged ? bytesOf(patch) : 0 });
    return isChanged;
  }

  /** Runs rounds until all instances are ready. Hosts decide only if the scheduler waits for them, which saves minutes. */
  async settle(...buttons: readonly object[]): Promise<void> {
    const { model } = this;
    this.rounds = [];
    this.images.distribute();
    let isChanged = await this.round(...buttons);
    while (isChanged || appsOf(model.state).some(isUnsettled)) {
      if (this.rounds.length > 60) throw new Error('the cluster does not come to rest');
      const lacksImage = appsOf(model.state).some(({ processes }) => processes.web?.lacks_image);
      if (lacksImage) this.images.step();
      else if (!isChanged) model.nowMs = Math.max(model.nowMs, model.state.wake ?? 0);
      isChanged = await this.round();
    }
  }

  get slowestMs(): number {
    return Math.max(...this.rounds.map(({ ms }) => ms));
  }

  /** Lets the hosts fetch all that they need. Returns the number of images by host that `work` has caused. */
  async fetchedBy(work: () => Promise<void>): Promise<readonly number[]> {
    const counts = (): readonly number[] => [...this.images.hosts.values()].map(({ fetched }) => fetched);
    const before = counts();
    await work();
    while (this.images.step());
    return counts().map((count, index) => count - before[index]!);
  }
}

function isUnsettled({ updates: [update], instances }: AppState): boolean {
  const all = Object.values(instances);
  return update?.outcome === 'running' || all.length !== 3 || all.some(({ ready }) => !ready);
}

async function atRest(fleet: Fleet): Promise<readonly BenchRow[]> {
  const { model, images } = fleet;
  fleet.rounds = [];
  for (let round = 0; round < 3; round++) await fleet.round();
  const input = model.input([]) as { hosts: JsonObject; images: Record<string, string[]> };
  const counts = [...images.hosts.values()].map(({ placed }) => placed.length);
  const decisions = Array.from({ length: 5 }, () => {
    const startMs = cpuMs();
    new HostImages({ hostname: 'h1', placed: () => input.images, select() {}, onChange() {} }).lists(
      { ...model.state },
      0,
    );
    return cpuMs() - startMs;
  });
  const all = { peer: 'all images', peerValue: appCount * releaseCount };
  return [
    row('CPU time of a round that changes nothing', median(fleet.rounds.map(({ ms }) => ms)), 'ms', withinTimeLimit),
    row('schedule', bytesOf(model.parents[0]) / 2 ** 20, 'MiB', { maxValue: maxScheduleBytes / 2 ** 20 }),
    row('at rest: changes of the schedule', sum(fleet.rounds.map(({ patchBytes }) => patchBytes)), 'B', {
      maxValue: 0,
    }),
    row('at rest: report of a host to the leader, once a minute', bytesOf(input.hosts) / hostCount / 1000, 'kB'),
    row('CPU time of a host to choose its images after a new schedule', median(decisions), 'ms'),
    benchRow({
      bench: 'scale',
      figure: 'images on a host, mean',
      value: sum(counts) / hostCount,
      unit: 'images',
      ...all,
    }),
    benchRow({ bench: 'scale', figure: 'images on a host, most', value: Math.max(...counts), unit: 'images', ...all }),
  ];
}

async function deployment(fleet: Fleet): Promise<readonly BenchRow[]> {
  const { model, images } = fleet;
  const fetched = await fleet.fetchedBy(() => fleet.settle(model.upload(releaseOf(idOf('next'), { app: 'app0' }))));
  const patches = fleet.rounds.map(({ patchBytes }) => patchBytes).filter((bytes) => bytes > 0);
  const lists = [...images.hosts.values()].flatMap(({ placed }, index) => (fetched[index] ? [bytesOf(placed)] : []));
  const whole = { peer: 'whole schedules', peerValue: (patches.length * bytesOf(model.parents[0])) / 1000 };
  const figure = `one deployment: ${patches.length} schedules for each host`;
  return [
    row('one deployment: CPU time of the slowest round', fleet.slowestMs, 'ms', withinTimeLimit),
    benchRow({ bench: 'scale', figure, value: sum(patches) / 1000, unit: 'kB', ...whole }),
    row('one deployment: hosts that fetch the image', lists.length, 'hosts'),
    row('one deployment: their lists of images, for each host', sum(lists) / 1000, 'kB'),
  ];
}

async function loss(
  fleet: Fleet,
  what: string,
  isLost: (name: string, zone?: string) => boolean,
): Promise<readonly BenchRow[]> {
  for (const [name, host] of fleet.model.hosts) host.isDead ||= isLost(name, host.labels.zone);
  const fetched = await fleet.fetchedBy(() => fleet.settle());
  return [
    row(
      `loss of ${what}: CPU time of the slowest of ${fleet.rounds.length} rounds`,
      fleet.slowestMs,
      'ms',
      withinTimeLimit,
    ),
    row(`loss of ${what}: images that all hosts fetch`, sum(fetched), 'images'),
    row(`loss of ${what}: most images that one host fetches`, Math.max(...fetched), 'images'),
  ];
}

export async function measure(): Promise<readonly BenchRow[]> {
  const runner = startRunner({
    library: appsLibrary,
    workerUrl: pathToFileURL(join(packageRoot(), 'dist', 'scheduler-worker.cjs')),
    // A busy machine must not end the benchmark.
    limits: { ...defaultLimits, timeLimitMs: 120_000 },
  });
  const fleet = new Fleet(runner);
  const parts = {
    rest: () => atRest(fleet),
    deploy: () => deployment(fleet),
    host: () => loss(fleet, 'a host', (name) => name === 'h2'),
    zone: () => loss(fleet, 'a third of the hosts', (_, zone) => zone === 'z2'),
  };
  const chosen = (process.env.SCALE_PART ?? 'rest,deploy').split(',');
  try {
    await fleet.populate();
    await fleet.settle();
    const placing = `${appCount} apps on ${hostCount} hosts: CPU time of the slowest of ${fleet.rounds.length} rounds that place all`;
    const rows = [row(placing, fleet.slowestMs, 'ms', withinTimeLimit)];
    while (fleet.images.step());
    for (const [name, part] of Object.entries(parts)) if (chosen.includes(name)) rows.push(...(await part()));
    const memory = { maxValue: defaultLimits.memoryLimitBytes / 2 ** 20 };
    return [...rows, row('memory of the Lua VM', fleet.memoryBytes / 2 ** 20, 'MiB', memory)];
  } finally {
    await runner.stop();
  }
}
