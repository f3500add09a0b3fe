// Random sequences of manifest edits, operator actions and faults, with the checks that concern a whole action.

import type { Release } from '../../../src/apps/model/release.ts';
import { specOf } from '../../../src/apps/model/state.ts';
import { processOf, programOf, releaseOf } from '../../support/model-cluster.ts';
import { type Answer, DataCluster, type Defects, Violation } from './cluster.ts';
import type { Disk } from './disk.ts';
import { Machine } from './machine.ts';

/** The volumes of each process. */
export type Manifest = Readonly<Record<string, readonly string[]>>;

const processNames = ['db', 'pg', 'web'];
const volumeNames = ['data', 'store'];
const actionsPerSequence = 10;

/** A process with volumes keeps its image while its volumes and their other users stay the same, like a database. */
export function releaseFrom(manifest: Manifest, image: string, more: Partial<Release> = {}): Release {
  const update = { watchMs: 0, readyWithinMs: 60_000, drainMs: 30_000, order: 'start-first' } as const;
  const processes = Object.entries(manifest).map(([name, volumes]) => {
    const uses = volumes.flatMap((volume) => [volume, ...usersOf(manifest, volume).filter((each) => each !== name)]);
    const own = volumes.length > 0 && name !== 'web' ? [name, ...uses].join('-') : image;
    return [name, processOf(own, { volumes, update, instances: 1 })];
  });
  const routes = manifest.web ? [{ path: '/', process: 'web' }] : [];
  return releaseOf(image, { processes: Object.fromEntries(processes), routes, ...more });
}

function usersOf(manifest: Manifest, volume: string): string[] {
  return Object.keys(manifest)
    .filter((name) => manifest[name]!.includes(volume))
    .sort();
}

function volumesIn(release: Release | undefined): string[] {
  return Object.values({ ...release?.processes, ...release?.jobs }).flatMap(({ volumes = [] }) => volumes);
}

class Operator {
  manifest: Manifest = { db: ['data'], web: [] };
  backup: Disk | null = null;

  readonly cluster: DataCluster;

  constructor(cluster: DataCluster) {
    this.cluster = cluster;
  }

  tell(text: string, answer: Answer = {}): void {
    this.cluster.story.push(`${text}  ${answer.error ?? answer.note ?? ''}`);
  }

  /** Renames, adds or drops a process, shares a volume, or gives it to another process or to none. */
  edit(): void {
    const { cluster } = this;
    const next: Record<string, readonly string[]> = { ...this.manifest };
    const [name, other, volume] = [cluster.pick(processNames), cluster.pick(processNames), cluster.pick(volumeNames)];
    const kind = cluster.below(3);
    if (kind === 2) {
      next[name] = [...new Set([...(next[name] ?? []), volume])].sort();
    } else if (kind === 0) {
      for (const each in next) next[each] = next[each]!.filter((used) => used !== volume);
      if (cluster.below(4) > 0) next[name] = [...(next[name] ?? []), volume].sort();
    } else {
      const volumes = next[name] ?? [];
      delete next[name];
      if (!(other in next)) next[other] = volumes;
    }
    if (Object.keys(next).length > 0) this.manifest = next;
  }

  /** Sends a deployment or a rollback, and checks that its answer names the volumes that it leaves. */
  async release(button: object): Promise<Answer> {
    const { cluster } = this;
    const serving = cluster.app && specOf(cluster.app, cluster.app.release);
    const before = cluster.app?.updates[0]?.id;
    const answer = await cluster.round(button);
    const [update] = cluster.app?.updates ?? [];
    if (answer.error || update === undefined || update.id === before) return answer;
    const kept = volumesIn(specOf(cluster.app!, update.release));
    for (const volume of volumesIn(serving)) {
      if (!kept.includes(volume) && cluster.app?.volumes[volume] && !answer.unused?.join().includes(`"${volume}"`))
        throw new Violation('unused volumes are announced', volume);
    }
    return answer;
  }

  async deploy(): Promise<void> {
    const { cluster } = this;
    const image = cluster.unique(cluster.below(6) === 0 ? 'bad' : 'image');
    const task = { ...programOf(image), volumes: this.manifest.web ?? [] };
    const dump = { ...task, volumes: [cluster.pick(volumeNames)], at: '* * * * *' };
    const more = {
      ...(cluster.below(3) === 0 && { prepare: task }),
      ...(cluster.below(4) === 0 && { jobs: { dump } }),
    };
    const { processes, ...rest } = releaseFrom(this.manifest, image, { ...more, shell: task });
    const [first = '', second = ''] = [cluster.pick(processNames), cluster.pick(processNames)];
    const waits = first !== second && first in processes && second in processes;
    const order = waits ? { [first]: { ...processes[first]!, after: [second] } } : {};
    const text = [JSON.stringify(this.manifest), ...Object.keys(more), waits ? `${first} after ${second}` : ''];
    const release = { ...rest, processes: { ...processes, ...order } };
    this.tell(`deploy ${image} ${text.join(' ')}`, await this.release(cluster.upload(release)));
  }

  copyOf(disk: Disk): Disk {
    return new Map(
      [...disk].map(([volume, { record, folder }]) => [
        volume,
        { record, folder: folder && this.cluster.newFolder(folder.writes) },
      ]),
    );
  }

  /** The host of a volume, more often than any other. */
  someHost(): Machine {
    const { cluster } = this;
    return (cluster.below(3) > 0 && cluster.home(cluster.pick(volumeNames))) || cluster.pick(cluster.machines);
  }

  async move(name: string, host: Machine, more: object = {}): Promise<Answer> {
    const answer = await this.cluster.move(name, host.name, more);
    this.tell(`move ${name} ${host.name} ${JSON.stringify(more)}`, answer);
    return answer;
  }

  mount(host: Machine): void {
    if (host.hidden !== null) [host.disk, host.hidden] = [host.hidden, null];
  }

  readonly actions: Readonly<Record<string, () => unknown>> = {
    edit: async () => {
      for (let edits = 1 + this.cluster.below(2); edits > 0; edits--) this.edit();
      await this.deploy();
    },
    rollback: async () => this.tell('rollback', await this.release({ action: 'rollback' })),
    restart: async () => this.tell('restart', await this.cluster.round({ action: 'restart' })),
    run: async () => this.tell('run', await this.cluster.round({ action: 'run' })),
    minute: () => {
      this.cluster.nowMs += 60_000;
      this.tell('a minute passes');
    },
    remove: async () => this.tell('remove', await this.cluster.round({ action: 'remove' })),
    drain: () => {
      const { name } = this.someHost();
      if (!this.cluster.drained.delete(name)) this.cluster.drained.add(name);
      this.tell(`drain or undrain ${name}`);
    },
    move: async () => {
      const { cluster } = this;
      const more = cluster.pick([{}, {}, { careful: false }, { data: 'copy' }, { data: 'empty', careful: false }]);
      await this.move(cluster.pick([...processNames, ...volumeNames]), cluster.pick(cluster.machines), more);
    },
    'copy and move': async () => {
      const { cluster } = this;
      const process = Object.keys(this.manifest).find((name) => this.manifest[name]!.length > 0) ?? 'db';
      const [from, to] = [cluster.home(this.manifest[process]?.[0] ?? ''), cluster.pick(cluster.connected)];
      if (from === undefined || from === to) return;
      const order = cluster.pick(['stop copy', 'stop copy', 'copy stop', 'copy']);
      const stops = order.includes('stop');
      const stopped = Object.keys(this.manifest).filter((name) => this.manifest[name]!.length > 0);
      const scale = async (instances: number): Promise<void> => {
        for (const name of stopped)
          this.tell(`scale ${name}=${instances}`, await cluster.round({ action: 'scale', process: name, instances }));
      };
      for (const step of order.split(' ')) {
        if (step === 'stop') {
          await scale(0);
          if (cluster.below(4) > 0) await cluster.settle();
        } else {
          for (const [volume, entry] of this.copyOf(from.disk)) {
            if (cluster.home(volume) === from && !to.holds(volume)) to.disk.set(volume, entry);
          }
        }
      }
      this.tell(`${order}: from ${from.name} to ${to.name}`);
      await this.move(process, to);
      if (stops) await scale(1);
    },
    backup: () => {
      const host = this.someHost();
      this.backup = this.copyOf(host.disk);
      this.tell(`back up ${host.name}`);
    },
    /** With `stellwerk hosts restore`, or by hand. */
    restore: () => {
      const { cluster } = this;
      const [host, isByHand] = [this.someHost(), cluster.below(2) === 0];
      if (this.backup === null || [...host.containers.values()].some(({ mounts }) => mounts.length > 0)) return;
      for (const [volume, { record, folder }] of this.copyOf(this.backup)) {
        host.disk.set(volume, { record: record && (isByHand ? record : { ...record, restored: true }), folder });
        const generation = cluster.app?.identities?.[volume]?.generation ?? 0;
        if (!isByHand && host === cluster.home(volume) && record?.generation === generation)
          cluster.ledger(volume).acceptedLoss = generation + 1;
      }
      this.tell(`restore on ${host.name}${isByHand ? ' by hand' : ''}`);
    },
    fault: () => {
      const { cluster } = this;
      const host = this.someHost();
      if (host.link === 'up' && cluster.connected.length < 3) return;
      host.link = host.link === 'up' ? cluster.pick(['cut', 'off'] as const) : 'up';
      if (host.link === 'off') host.containers.clear();
      this.tell(`${host.name} is ${host.link}`);
    },
    disk: () => {
      const host = this.someHost();
      if (host.hidden === null) [host.disk, host.hidden] = [new Map(), host.disk];
      else this.mount(host);
      host.containers.clear();
      this.tell(`${host.name} boots ${host.hidden === null ? 'with' : 'without'} its disk`);
      // The tree starts the containers before a leader can interfere.
      if (host.link !== 'off') host.step(false);
    },
    reinstall: () => {
      const { cluster } = this;
      const old = this.someHost();
      const fresh = new Machine(cluster.unique('id'), old.name, cluster);
      cluster.former.push(old);
      cluster.machines[cluster.machines.indexOf(old)] = fresh;
      this.tell(`reinstall ${old.name}`);
      fresh.schedule = cluster.schedule;
      fresh.step(true);
    },
    rename: async () => {
      const { cluster } = this;
      const host = this.someHost();
      const isCalm = cluster.below(2) === 0;
      if (isCalm) await cluster.settle();
      const holders = [...host.containers].filter(([, { mounts }]) => mounts.length > 0);
      const name = cluster.unique('host');
      this.tell(`rename ${host.name} to ${name}`);
      if (cluster.drained.delete(host.name)) cluster.drained.add(name);
      host.name = name;
      if (host.link !== 'off') host.step(false);
      if (!isCalm) return;
      await cluster.settle();
      for (const [process, container] of holders.filter(([each]) => !/^(?:run|dump)-/.test(each))) {
        if (host.containers.get(process) !== container) throw new Violation('a rename stops nothing', process);
      }
    },
  };

  /** Checks what `status` shows when nothing changes any more. */
  async inspect(): Promise<void> {
    const { cluster } = this;
    await cluster.settle();
    const [lost, idle, app] = [cluster.lost(), cluster.idle(), cluster.app!];
    const used = volumesIn(specOf(app, app.release));
    for (const host of cluster.connected) {
      const mounted = [...host.containers.values()].flatMap(({ mounts }) => mounts.map(({ folder }) => folder));
      for (const [volume, { folder }] of host.disk) {
        if (!folder?.writes.length || mounted.includes(folder)) continue;
        if (used.includes(volume) && cluster.home(volume) === host) continue;
        // The release of an instance on a lost host still counts as a user.
        if (Object.values(app.instances).some((each) => each.lost)) continue;
        if (!idle.some((each) => each.name === volume && each.host === host.name))
          throw new Violation('idle data is listed', `${volume} on ${host.name}`);
      }
    }
    for (const process of this.stopped()) {
      const waits = Object.values(app.instances).some((each) => each.process === process && each.waits_for);
      if (!lost.some((each) => each.process === process) && !app.processes[process]?.unplaced && !waits)
        throw new Violation('status says why', process);
    }
    const serving = specOf(app, app.release);
    for (const [name, { volumes = [] }] of Object.entries({ ...serving?.processes, ...serving?.jobs })) {
      if (new Set(volumes.flatMap((volume) => app.volumes[volume] ?? [])).size > 1)
        throw new Violation('sharers stay together', name);
    }
  }

  /** The processes with volumes that should run, but do not. */
  stopped(): string[] {
    const { app, connected } = this.cluster;
    const running = connected.flatMap(({ containers }) => [...containers.keys()]);
    return Object.entries(app!.processes).flatMap(([name, { wanted, release }]) => {
      const hasVolumes = specOf(app!, release)!.processes[name]!.volumes.length > 0;
      return hasVolumes && wanted > 0 && !running.some((each) => each.startsWith(`${name}-`)) ? [name] : [];
    });
  }

  /** Ends all faults, and runs the commands that `status` recommends. */
  async repair(): Promise<void> {
    const { cluster } = this;
    this.tell('repair');
    cluster.drained.clear();
    for (const host of cluster.machines) {
      if (host.hidden !== null) host.containers.clear();
      this.mount(host);
      host.link = 'up';
    }
    await this.inspect();
    for (let attempts = 0; attempts < 4 && cluster.lost().length > 0; attempts++) {
      const [, process = '', name, option] =
        [...cluster.lost()[0]!.text.matchAll(/stellwerk volumes move shop\/(\w+) (\w+)(?: --([\w-]+))?/g)].at(-1) ?? [];
      const host = cluster.machines.find((each) => each.name === name);
      const data = option === 'use-copy' ? 'copy' : option;
      // The advice for a host that is gone names no other one.
      const { error } = await this.move(process, host ?? cluster.machines[0]!, host ? { data } : { data: 'empty' });
      if (host && error?.includes('add --')) await this.move(process, host, { data: 'any' });
      await this.inspect();
    }
    const stopped = [...this.stopped(), ...cluster.lost().map(({ text }) => text)];
    if (stopped.length > 0)
      throw new Violation('its advice helps', `${stopped} ${JSON.stringify(cluster.app?.processes)}`);
  }
}

/** Rejects with a Violation, whose message ends with all that has happened. */
export async function playSequence(seed: number, defects: Defects = {}): Promise<void> {
  const cluster = new DataCluster(seed, defects);
  const operator = new Operator(cluster);
  const names = [
    ...Object.keys(operator.actions),
    'edit',
    'edit',
    'edit',
    'rollback',
    'move',
    'copy and move',
    'fault',
    'restore',
  ];
  if (seed % 3 === 2) operator.manifest = { db: ['data'], web: ['data', 'store'] };
  try {
    await operator.release(cluster.upload(releaseFrom(operator.manifest, 'first')));
    await cluster.settle();
    cluster.lag = cluster.pick([0, 0.3]);
    for (let count = 0; count < actionsPerSequence; count++) {
      await operator.actions[cluster.pick(names)]!();
      if (cluster.below(3) === 0) await operator.inspect();
      else for (let rounds = cluster.below(4); rounds > 0; rounds--) await cluster.round();
    }
    await operator.repair();
  } catch (error) {
    (error as Error).message += `\nseed ${seed}:\n${cluster.story.join('\n')}`;
    throw error;
  }
}
