// The included scheduler with three simulated hosts whose programs write to their volumes in every round.

import type { Release } from '../../../src/apps/model/release.ts';
import { type AppState, type AppsState, appsStateOf } from '../../../src/apps/model/state.ts';
import { includedScheduler } from '../../../src/apps/policy/library.ts';
import { idleVolumes, lostVolumes } from '../../../src/apps/storage/model/volume-view.ts';
import type { JsonObject } from '../../../src/base/json.ts';
import { type Random, seeded } from '../../../src/base/random.ts';
import { presentSchedulerInput } from '../../../src/formats/apps-state.ts';
import { mayShare } from '../../../src/lithos/supervise/holders.ts';
import { runWithApps } from '../../support/run-with-apps.ts';
import { validateAnswer, validateAppsState } from '../state-schema.ts';
import type { Folder } from './disk.ts';
import { Machine, type Mounted, type Surroundings } from './machine.ts';
import { Pool } from './pool.ts';

export type Invariant =
  | 'one writer'
  | 'no lost write'
  | 'sharers stay together'
  | 'a rename stops nothing'
  | 'unused volumes are announced'
  | 'idle data is listed'
  | 'status says why'
  | 'its advice helps'
  | 'never two running holders after an automatic failover'
  | 'no data is deleted that exists nowhere else'
  | 'all hosts follow the orders'
  | 'it recovers by itself';

export class Violation extends Error {
  readonly invariant: Invariant;

  constructor(invariant: Invariant, detail: string) {
    super(`${invariant}: ${detail}`);
    this.invariant = invariant;
  }
}

export interface Answer {
  readonly error?: string;
  readonly code?: string;
  readonly retry?: boolean;
  readonly note?: string;
  readonly refusal?: string;
  readonly unused?: readonly string[];
  readonly warnings?: readonly string[];
}

export interface Defects {
  /** Replacements for modules of the scheduler. */
  readonly sources?: Readonly<Record<string, string>>;
  readonly host?: readonly string[];
}

/** What the clients of a volume may expect. */
interface Ledger {
  generation: number;
  acknowledged: number[];
  /** The operator has been told that this generation lacks writes, or has restored it. */
  acceptedLoss: number | null;
}

export class DataCluster implements Surroundings {
  readonly random: Random;
  readonly defects: ReadonlySet<string>;
  readonly machines: Machine[];
  /** Hosts that were reinstalled. They stay members until they are forgotten. */
  readonly former: { readonly id: string; readonly name: string }[] = [];
  readonly drained = new Set<string>();
  readonly ledgers = new Map<string, Ledger>();
  /** What has happened, to explain a failure. */
  readonly story: string[] = [];
  nowMs = 1_800_000_000_000;
  /** The monotonic clock of all hosts. `nowMs` may jump. */
  bootMs = 0;
  roundMs = 1_000;
  /** Of the election. */
  epoch = 1;
  schedule: JsonObject = {};
  /** The chance that a host does not get the schedule of a round. */
  lag = 0;
  readonly #sources: Readonly<Record<string, string>>;
  readonly #releases: Record<string, { release: Release }> = {};
  #count = 0;

  constructor(seed: number, defects: Defects = {}, { hasPools = false } = {}) {
    this.random = seeded(seed);
    this.defects = new Set(defects.host);
    this.#sources = { 'main.lua': includedScheduler, ...defects.sources };
    this.machines = ['h1', 'h2', 'h3'].map((name) => new Machine(this.unique('id'), name, this));
    for (const machine of hasPools ? this.machines : []) machine.pool = new Pool(machine, this);
  }

  get state(): AppsState {
    return appsStateOf(this.schedule) ?? { apps: {}, hosts: {}, serial: 0 };
  }

  get app(): AppState | undefined {
    return this.state.apps.shop;
  }

  get connected(): Machine[] {
    return this.machines.filter(({ link }) => link === 'up');
  }

  home(volume: string): Machine | undefined {
    return this.machines.find(({ name }) => name === this.app?.volumes[volume]);
  }

  unique(prefix: string): string {
    return `${prefix}${++this.#count}`;
  }

  below(limit: number): number {
    return Math.floor(this.random() * limit);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)]!;
  }

  newFolder(writes: readonly number[] = []): Folder {
    return { stamp: this.unique('folder'), bornAtMs: this.nowMs, writes: [...writes] };
  }

  stopRounds(): number {
    return this.below(3);
  }

  ledger(volume: string): Ledger {
    if (!this.ledgers.has(volume)) this.ledgers.set(volume, { generation: 0, acknowledged: [], acceptedLoss: null });
    return this.ledgers.get(volume)!;
  }

  started(machine: Machine, { volume, folder, generation }: Mounted): void {
    const ledger = this.ledger(volume);
    // A host that returns runs its old schedule until it gets the new one. The manual says to switch it off for good.
    if (generation < ledger.generation) return;
    ledger.generation = generation;
    if (generation >= (ledger.acceptedLoss ?? Number.POSITIVE_INFINITY))
      Object.assign(ledger, { acknowledged: [...folder.writes], acceptedLoss: null });
    const has = new Set(folder.writes);
    const lost = ledger.acknowledged.filter((write) => !has.has(write));
    if (lost.length > 0) throw new Violation('no lost write', `${volume} on ${machine.name} lacks ${lost.length}`);
  }

  deleted(volume: string, writes: readonly number[]): void {
    // Each folder grows from a snapshot, so whatever has the last write has all earlier ones.
    const last = writes.at(-1);
    const places = this.machines.flatMap(({ disk, pool }) => [disk.get(volume)?.folder, ...(pool?.of(volume) ?? [])]);
    if (last !== undefined && !places.some((place) => place?.writes.includes(last)))
      throw new Violation('no data is deleted that exists nowhere else', `the write ${last} of ${volume}`);
  }

  /** Returns the button that deploys it. */
  upload(release: Release): object {
    const id = this.unique('release');
    this.#releases[id] = { release };
    return { action: 'deploy', release: id };
  }

  /** Like a command, it repeats an action for which the hosts have begun to read a snapshot, unless they are slow. */
  async round(button?: object): Promise<Answer> {
    const inspections = () =>
      Object.values(this.app?.identities ?? {}).flatMap(({ inspection }) => inspection?.token ?? []);
    const before = inspections();
    const answer = await this.#round(button);
    const awaitsReading = answer.retry && inspections().some((token) => !before.includes(token));
    return awaitsReading && !this.machines.some(({ pool }) => pool?.isSlowReader) ? this.#round(button) : answer;
  }

  /** Runs the scheduler, lets the hosts follow it, and lets their programs write. */
  async #round(button?: object): Promise<Answer> {
    this.nowMs += this.roundMs;
    this.bootMs += this.roundMs;
    const input = presentSchedulerInput(this.#input(button));
    const run = await runWithApps({ sources: this.#sources, input, seed: this.#count });
    if (!run.ok) throw new Error(`${run.message}\n${run.traceback}`);
    this.schedule = JSON.parse(run.text ?? '{}');
    validateAppsState(appsStateOf(this.schedule));
    const answer = (run.answers[1] ?? {}) as Answer;
    validateAnswer(answer);
    if (answer.note) this.#hear(answer.note);
    for (const change of (this.schedule.changes ?? []) as string[]) this.story.push(`    ${change}`);
    for (const machine of this.machines) {
      const isCurrent = machine.link === 'up' && this.random() >= this.lag;
      if (isCurrent) machine.schedule = this.schedule;
      if (machine.isSuspended) continue;
      if (machine.link !== 'off') machine.step(isCurrent);
      this.#write(machine);
    }
    return answer;
  }

  /** Runs rounds until nothing changes. Skips the time that an update only waits. */
  async settle(): Promise<void> {
    const [lag, before] = [this.lag, () => JSON.stringify([this.schedule, this.machines.map((each) => each.facts())])];
    this.lag = 0;
    for (let rounds = 0, last = before(); ; rounds++) {
      if (rounds > 150) throw new Error('the schedule keeps changing');
      await this.round();
      const isStopping = this.connected.some(({ containers }) =>
        [...containers.values()].some(({ endsIn }) => endsIn !== null),
      );
      const [previous, now] = [last, before()];
      last = now;
      if (now !== previous || isStopping) continue;
      if (this.app?.updates[0]?.outcome !== 'running') break;
      this.nowMs = Math.max(this.nowMs, this.state.wake ?? 0);
    }
    this.lag = lag;
  }

  /** For an operator who confirms that each lost host is off, whether or not that is true. */
  get off(): readonly string[] {
    return Object.values(this.app?.volumes ?? {});
  }

  /** Like `stellwerk volumes move --host-is-off`. */
  async move(process: string, host: string, more: object = {}): Promise<Answer> {
    await this.round({ action: 'survey' });
    for (;;) {
      const answer = await this.round({ action: 'move', process, host, careful: true, off: this.off, ...more });
      if (!answer.retry) return answer;
    }
  }

  /** Of a round without an action. */
  presentInput(): JsonObject {
    return this.#input(undefined) as JsonObject;
  }

  lost() {
    return this.app === undefined || this.app.removed ? [] : lostVolumes(this.app);
  }

  idle() {
    const notes = this.connected.map(
      (each) =>
        [
          each.name,
          {
            volumes: {},
            refused: [],
            copies: { 'app@shop': this.defects.has('lists no copies') ? {} : each.copies() },
          },
        ] as const,
    );
    return idleVolumes(this.state, new Map(notes));
  }

  /** Only a loss that the answer to a move states in words is accepted. */
  #hear(note: string): void {
    for (const [, volume = ''] of note.matchAll(/The volume "(\w+)" (?:starts empty|[^.]*\. Writes since)/g))
      this.ledger(volume).acceptedLoss = this.app?.identities?.[volume]?.generation ?? null;
  }

  #write(machine: Machine): void {
    const mounts = [...machine.containers.values()].flatMap((container) =>
      container.mounts.map((mount) => ({ ...mount, sharing: container.sharing[mount.volume] })),
    );
    for (const mount of mounts) {
      const { volume, folder, generation, sharing } = mount;
      if (mounts.some((each) => each !== mount && each.folder === folder && !mayShare(each.sharing, sharing)))
        throw new Violation('one writer', `${[...machine.containers.keys()]} on ${machine.name} share ${volume}`);
      folder.writes.push(++this.#count);
      const ledger = this.ledger(volume);
      if (generation === ledger.generation) ledger.acknowledged.push(this.#count);
    }
  }

  #input(button: object | undefined): JsonObject {
    const leader = this.connected[0]!;
    const peers = [
      ...this.former.map(({ id, name }) => [id, { hostname: name, liveness: 'dead' }]),
      ...this.machines
        .filter((each) => each !== leader)
        .map(({ id, name, link }) => [id, { hostname: name, liveness: link === 'up' ? 'alive' : 'dead' }]),
    ];
    const images = Object.values(this.#releases).flatMap(({ release }) =>
      [release, release.prepare ?? release, ...Object.values(release.processes)].map(
        ({ image }) => `/apps/shop/${image}`,
      ),
    );
    const byHost = (value: (machine: Machine) => unknown) =>
      Object.fromEntries(this.connected.map((each) => [each.name, value(each)]));
    const away = this.machines.filter((each) => !this.connected.includes(each));
    const sightings = Object.fromEntries(away.map(({ name }) => [name, { presence: 'absent' }]));
    const { release } = (button ?? {}) as { release?: unknown };
    const input = {
      now: this.nowMs,
      epoch: this.epoch,
      current_host: leader.name,
      current_id: leader.id,
      parents: [this.schedule],
      actions: button && { 1: { button: { role: 'shop', ...button } } },
      // The scheduler reads the file of a release only for an action.
      runtime: {
        releases: {
          shop: button && (typeof release === 'string' ? { [release]: this.#releases[release] } : this.#releases),
        },
      },
      peers: Object.fromEntries(peers),
      drained: Object.fromEntries([...this.drained].map((name) => [name, ''])),
      images: byHost(() => [...new Set(images)]),
      hosts: byHost((each) => ({
        id: each.id,
        cpu: 4,
        memory: 2 ** 34,
        labels: each.labels,
        apps: { sightings, ...each.facts() },
      })),
    };
    return JSON.parse(JSON.stringify(input));
  }
}
