// The invariants that concern several hosts. The others are checked where a hold, a stream, a lease or a move takes effect.
import type { Host } from './host.ts';
import { completeCopyOn, type Scheduler } from './scheduler.ts';
import { volumes, type World } from './world.ts';

/** A cleanup that began under an earlier schedule has ended after this time. */
const cleanupMs = 20_000;
/** The interval of the sender is chosen for this age. */
const maxAgeMs = 15_000;

/** Returns the check for every moment of a run. */
export function steadyCheck(world: World, hosts: readonly Host[]): () => void {
  const targets = new Map<Host, { readonly sinceMs: number; hasCopy: boolean }>();

  function checkTarget(host: Host): void {
    if (host.identity()?.copies?.[host.name] === undefined) return void targets.delete(host);
    const known = targets.get(host) ?? { sinceMs: world.time.nowMs(), hasCopy: false };
    const hasCopy = completeCopyOn(host) !== undefined;
    world.check('a target keeps a complete copy', hasCopy || !known.hasCopy, `${host.name} has none any more`);
    targets.set(host, { ...known, hasCopy: hasCopy && world.time.nowMs() - known.sinceMs > cleanupMs });
  }

  function checkNotes({ name, agent, disk }: Host): void {
    for (const [volume, { sent }] of Object.entries(agent?.storage.notes() ?? {})) {
      const generation = disk.folders.get(volume)?.identity.generation;
      for (const target of hosts) {
        const count = target.disk.copied.get(`${volume} ${generation}`) ?? 0;
        const aheadMs = (sent[target.name]?.upTo ?? 0) - world.firstMissingMs(volume, generation, count);
        const text = `${name} overstates the copy of ${volume} on ${target.name} by ${aheadMs} ms`;
        world.check('a copy has every write before its time', aheadMs <= 0, text);
      }
    }
  }

  return () => {
    for (const host of hosts) {
      checkTarget(host);
      checkNotes(host);
    }
  };
}

/** For a cluster in which faults and writes have ended. */
export function checkRest(world: World, hosts: readonly Host[], scheduler: Scheduler): void {
  const { holder, targets, generation } = scheduler;
  world.check('copies catch up', scheduler.isSteady, 'a move or a promotion has not ended');
  const usable = Object.keys(holder.agent?.leaseManager.facts() ?? {});
  world.check('the holder gets its leases', usable.length === volumes.length, `${holder.agent?.leaseManager.problems}`);
  for (const [index, volume] of volumes.entries()) {
    for (const target of targets) {
      const copied = world.contents.get(completeCopyOn(target, generation)?.[index] ?? '');
      const { problem, upTo } = holder.agent?.storage.notes()[volume]?.sent[target.name] ?? {};
      const isBehind = holder.agent?.storage.facts?.volumes[volume]?.behind?.[target.name];
      const isCurrent = copied?.length === holder.disk.folders.get(volume)?.writes.length;
      const text = `${volume} on ${target.name}: ${JSON.stringify({ isCurrent, isBehind, problem })}`;
      world.check('copies catch up', isCurrent && !isBehind && problem === null, text);
      const ageMs = holder.wallMs() - (upTo ?? 0);
      world.check('the time of a copy advances', ageMs <= maxAgeMs, `${volume} on ${target.name} is ${ageMs} ms old`);
    }
    for (const host of hosts) {
      const held = host.disk.snapshots(volume).flatMap(({ holds }) => holds.map((each) => each.replace(/ \d+$/, '')));
      const parents = host === holder ? targets.map(({ name }) => `parent ${name}`) : [];
      const needed = targets.includes(host) ? ['copy'] : parents;
      const isExact = held.sort().join() === needed.sort().join();
      world.check('holds are released', isExact, `${host.name} holds ${volume} for [${held}], not [${needed}]`);
    }
  }
}
