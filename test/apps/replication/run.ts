// One seed gives one run: a cluster, two minutes of faults, and the time to recover.
import { checkRest, steadyCheck } from './checks.ts';
import { faultsOf, maxFaultMs } from './faults.ts';
import { Host, type Variant } from './host.ts';
import { Scheduler } from './scheduler.ts';
import { World } from './world.ts';

const faultsMs = 120_000;
/** A move that ends late is followed by the wait for a lease and by new copies. */
const recoveryMs = 70_000;
const tickMs = 500;

/** It ends at the first violation. `story` lists the faults. */
export async function runCluster(seed: number, variant: Variant = {}) {
  const world = new World(seed);
  const { time } = world;
  const [size, hasPlainHost] = [world.pick([3, 3, 4, 5]), world.random() < 0.3];
  const hosts: Host[] = [];
  while (hosts.length < size) hosts.push(new Host(world, hosts, !hasPlainHost || hosts.length < size - 1, variant));
  const scheduler = new Scheduler(world, hosts);
  const story: string[] = [];

  const faults = Object.entries(faultsOf(world, hosts, scheduler));
  for (let atMs = 10_000; atMs < faultsMs; atMs += world.between(500, 10_000)) {
    const [[name, begin], forMs] = [world.pick(faults), Math.min(world.between(1_000, maxFaultMs), faultsMs - atMs)];
    time.after(atMs, () => {
      story.push(`${Math.round(atMs)} ms: ${name} for ${Math.round(forMs)} ms`);
      const end = begin();
      if (end !== undefined) time.after(forMs, end);
    });
  }
  // If the writes end among the faults, no later transfer repairs what those leave behind.
  const writesMs = world.between(faultsMs - 40_000, faultsMs + 20_000);

  const check = steadyCheck(world, hosts);
  for (const host of hosts) host.startAgent();
  for (let tick = 0; time.nowMs() < faultsMs + recoveryMs && world.violations.length === 0; tick++) {
    if (tick % 2 === 0) scheduler.round();
    for (const host of hosts) {
      host.work(time.nowMs() < writesMs);
      if (tick % 20 === 0) host.disk.thin();
    }
    await time.run(tickMs);
    check();
  }
  if (world.violations.length === 0) checkRest(world, hosts, scheduler);
  return { violations: world.violations, counts: world.counts, story };
}
