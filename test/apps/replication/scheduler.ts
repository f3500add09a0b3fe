// Writes the schedules of the simulation. It fails over without waiting, because safety must not depend on the scheduler.
// ../data-model tests the real one.
import type { StoredFacts } from '../../../src/apps/model/host-facts.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import type { MoveState, VolumeState } from '../../../src/apps/model/volume-state.ts';
import { replicasOf } from '../../../src/apps/storage/model/replicas.ts';
import type { Host } from './host.ts';
import { volumes, type World } from './world.ts';

/** The snapshots of the newest copy that has all volumes under one time. Without `generation`, any will do. */
export function completeCopyOn({ disk }: Host, generation?: number): readonly string[] | undefined {
  const all = volumes.map((volume) =>
    replicasOf(disk.snapshots(volume)).filter((each) => each.generation === (generation ?? each.generation)),
  );
  const times = all.flat().map(({ at }) => at);
  const copies = times
    .sort((a, b) => b - a)
    .map((at) => all.flatMap((each) => each.find((one) => one.at === at)?.snapshot ?? []));
  return copies.find((snapshots) => snapshots.length === volumes.length);
}

export class Scheduler {
  readonly #world: World;
  readonly #hosts: readonly Host[];
  holder: Host;
  generation = 1;
  targets: readonly Host[] = [];
  #lease = 1;
  #moving: MoveState | undefined;
  /** The snapshots that the holder is to promote. */
  #promoting: readonly string[] | undefined;
  readonly #formers: Record<string, 'move' | 'diverged'> = {};
  /** What the holder has reported of its generation. */
  #lineage: Record<string, Pick<VolumeState, 'ahead' | 'branches'>> = {};
  #published = { text: '', state: {} as AppsState };

  constructor(world: World, hosts: readonly Host[]) {
    [this.#world, this.#hosts, this.holder] = [world, hosts, hosts[0] as Host];
    for (const volume of volumes) this.holder.disk.create(volume, { id: volume, generation: 1 });
    this.chooseTargets();
  }

  get isSteady(): boolean {
    return this.#moving === undefined && this.#promoting === undefined;
  }

  chooseTargets(): void {
    const able = this.#hosts.filter((host) => host !== this.holder && host.disk.hasPool && this.holder.disk.hasPool);
    this.targets = able.length === 0 ? [] : [...new Set([this.#world.pick(able), this.#world.pick(able)])];
  }

  move(): void {
    const to = this.#world.pick(this.#hosts.filter((host) => host !== this.holder)).name;
    const token = this.#world.unique('move');
    if (this.isSteady) this.#moving = { token, from: this.holder.name, to, phase: 'copy', count: 1, entered: 0 };
  }

  failOver(): void {
    const [host] = this.targets
      .filter((each) => this.majority().includes(each) && completeCopyOn(each, this.generation))
      .sort((a, b) => this.#copiedUpTo(b) - this.#copiedUpTo(a));
    if (host === undefined || !this.isSteady) return;
    this.handOver(host, completeCopyOn(host, this.generation) ?? [], 'diverged');
  }

  /** Reads the facts of the majority, whose hosts then fetch the schedule sooner or later. */
  round(): void {
    const reached = this.majority();
    if (reached.includes(this.holder)) this.#advance();
    const state = this.#state();
    const text = JSON.stringify(state);
    if (text !== this.#published.text) this.#published = { text, state };
    for (const host of reached)
      if (this.#world.random() < 0.7) host.learn(this.scheduleFor(host, this.#published.state));
  }

  protected scheduleFor(_host: Host, present: AppsState): AppsState {
    return present;
  }

  protected majority(): readonly Host[] {
    return this.#hosts.map((host) => host.neighbours()).find((side) => 2 * side.length > this.#hosts.length) ?? [];
  }

  /** 0: it has no complete copy. */
  #copiedUpTo(host: Host): number {
    const [snapshot] = completeCopyOn(host, this.generation) ?? [];
    const replicas = replicasOf(host.disk.snapshots(volumes[0])).filter((each) => each.snapshot === snapshot);
    return Math.max(0, ...replicas.map(({ at }) => at));
  }

  #advance(): void {
    const [{ disk, agent }, moving] = [this.holder, this.#moving];
    if (volumes.every((volume) => disk.folders.get(volume)?.identity.generation === this.generation))
      this.#promoting = undefined;
    for (const volume of volumes) this.#followLineage(volume, agent?.storage.facts?.volumes[volume]);
    const answers = volumes.map((volume) => agent?.storage.facts?.volumes[volume]?.sent);
    if (!moving || !answers.every((sent) => sent?.token === moving.token && sent.phase === moving.phase)) return;
    if (answers.some((sent) => sent?.failure)) {
      this.#world.count('failed move');
      this.#moving = undefined;
    } else if (moving.phase === 'copy') this.#moving = { ...moving, phase: 'stop' };
    else
      this.#finishMove(
        moving,
        answers.map((sent) => sent?.snapshot ?? ''),
      );
  }

  #followLineage(volume: string, { history, verdicts }: Partial<StoredFacts> = {}): void {
    const ahead = Object.keys(verdicts?.generation === this.generation ? verdicts.copies : {})
      .filter((host) => verdicts?.copies[host] === 'ahead')
      .map((host) => [host, true] as const);
    this.#world.check('no copy diverges without a reset', this.#world.isReset || ahead.length === 0, `${ahead}`);
    this.#lineage[volume] = {
      ...this.#lineage[volume],
      ...(history?.generation === this.generation && { branches: history.branches }),
      ...(ahead.length > 0 && { ahead: { ...this.#lineage[volume]?.ahead, ...Object.fromEntries(ahead) } }),
    };
  }

  #finishMove({ to }: MoveState, snapshots: readonly string[]): void {
    const host = this.#hosts.find(({ name }) => name === to) as Host;
    for (const [index, volume] of volumes.entries()) {
      const { id = '' } = host.disk.find(volume, snapshots[index] ?? null) ?? {};
      const [sent, written] = [this.#world.contents.get(id), this.holder.disk.folders.get(volume)?.writes];
      const text = `${to} has ${sent?.length} of ${written?.length} writes of ${volume}`;
      this.#world.check('a move loses no write', sent?.length === written?.length, text);
    }
    this.handOver(host, snapshots, 'move');
  }

  protected handOver(host: Host, snapshots: readonly string[], keepAs: 'move' | 'diverged'): void {
    this.#world.count(keepAs === 'move' ? 'move' : 'failover');
    this.#formers[this.holder.name] = keepAs;
    if (keepAs === 'diverged') this.#lease += 1;
    [this.holder, this.#promoting, this.#moving] = [host, snapshots, undefined];
    this.generation += 1;
    this.#lineage = {};
    this.chooseTargets();
  }

  /** Further fields of a volume in the schedule. */
  protected extend(_volume: string): Partial<VolumeState> {
    return {};
  }

  #state(): AppsState {
    const { holder, generation, targets } = this;
    const byName = <T>(value: (volume: string, index: number) => T) =>
      Object.fromEntries(volumes.map((volume, index) => [volume.slice('shop/'.length), value(volume, index)]));
    const copies = targets.map((host) => [host.name, completeCopyOn(host, generation) ? 'current' : 'new']);
    const identities = byName(
      (volume, index): VolumeState => ({
        ...{ id: volume, generation, since: 0, host: holder.name, host_id: holder.name },
        ...(!this.#world.hasLogs && { lease: `${volume}:${this.#lease}` }),
        copies: Object.fromEntries(copies),
        ...this.#lineage[volume],
        ...(this.#lineage[volume]?.ahead && { lost: 'outdated' }),
        ...this.extend(volume),
        formers: { ...this.#formers },
        ...(this.#moving && { moving: this.#moving }),
        ...(this.#promoting && { claim: 'promote', snapshot: this.#promoting[index] ?? '' }),
      }),
    );
    const specs = { r1: { storage: byName(() => ({ copies: targets.length })) } };
    const shop = { name: 'shop', release: 1, specs, updates: [], instances: {}, identities };
    const hosts = Object.fromEntries(this.#hosts.map(({ name, disk }) => [name, { id: name, pool: disk.hasPool }]));
    return { hosts, apps: { shop: { ...shop, volumes: byName(() => holder.name) } } } as unknown as AppsState;
  }
}
