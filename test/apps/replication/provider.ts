// One seed gives one run in which the provider resets the holder to an earlier disk, or boots a clone of it.

import { replicasOf } from '../../../src/apps/storage/model/replicas.ts';
import { differenceOf, type MachineRecord } from '../../../src/lithos/machine/record.ts';
import { Host, type Variant } from './host.ts';
import { Scheduler } from './scheduler.ts';
import { volumes, World } from './world.ts';

const tickMs = 500;

export async function runProvider(seed: number, variant: Variant = {}) {
  const world = new World(seed);
  const hosts: Host[] = [];
  while (hosts.length < 5) hosts.push(new Host(world, hosts, true, variant));
  const scheduler = new Scheduler(world, hosts);
  const clones: Host[] = [];
  let tick = 0;

  async function run(ms: number, check = (): void => {}): Promise<void> {
    for (const endMs = world.time.nowMs() + ms; world.time.nowMs() < endMs && world.violations.length === 0; tick++) {
      if (tick % 2 === 0) scheduler.round();
      for (const host of [...hosts, ...clones]) {
        host.work(true);
        if (tick % 20 === 0) host.disk.thin();
      }
      await world.time.run(tickMs);
      check();
    }
  }

  for (const host of hosts) host.startAgent();
  await run(world.between(15_000, 30_000));
  const { holder } = scheduler;
  const image = holder.disk.image();
  await run(world.between(15_000, 40_000));
  const kind = world.pick(['clone', 'reset', 'reset while a copy is away', 'reset while a copy is replaced'] as const);
  world.count(kind);

  if (kind === 'clone') {
    const clone = holder.clone(image);
    const record = { machineId: 'one', address: '0', hardware: ['a'], host: { hostname: holder.name } };
    const machine = { machineId: world.pick(['one', 'two']), hasAddress: () => false, hardware: ['b'] };
    if ((variant.differenceOf ?? differenceOf)(record as unknown as MachineRecord, machine) === null) clone.boot();
    // The wait for a copy would hide a clone that is not noticed, but volumes without copies have none.
    clone.startWaiting();
    clones.push(clone);
    await run(90_000, () => {
      if (holder.schedule !== null) clone.learn(holder.schedule);
      world.check('one machine writes a volume', !(clone.isBusy && holder.isBusy), `a clone of ${holder.name} writes`);
    });
    return world;
  }

  holder.powerOff();
  // The last transfer may still complete.
  await run(world.between(3_000, 20_000));
  const copiedOn = (host: Host) =>
    replicasOf(host.disk.snapshots(volumes[0])).flatMap(({ snapshot }) => world.contents.get(snapshot) ?? []);
  const last = Math.max(...hosts.flatMap(copiedOn));
  const away = kind === 'reset' ? [] : scheduler.targets;
  for (const host of away) host.powerOff();
  world.isReset = true;
  holder.disk.reset(image);
  holder.boot();
  const { generation } = scheduler;
  await run(40_000, () => {
    const hasStarted = holder.isBusy && scheduler.generation === generation;
    world.check('a holder behind its copy does not start', !hasStarted, holder.name);
  });
  if (away.length > 0) holder.startWaiting();
  if (kind === 'reset while a copy is replaced')
    scheduler.targets = hosts.filter((each) => ![holder, ...away].includes(each));
  await run(30_000);
  for (const host of away) host.boot();
  if (kind === 'reset') scheduler.failOver();
  await run(150_000);

  const { disk } = scheduler.holder;
  const isLive = disk.folders.get(volumes[0])?.writes.includes(last) === true;
  const isReported = hosts.some((host) =>
    host.disk
      .snapshots(volumes[0])
      .some(({ id, marks }) => marks.some(({ fork }) => fork) && world.contents.get(id)?.includes(last)),
  );
  world.check('a reset loses no copied write', kind === 'reset' ? isLive : isReported, `after a ${kind}`);
  world.check('copies catch up', scheduler.holder.isBusy, 'the program does not run');
  return world;
}
