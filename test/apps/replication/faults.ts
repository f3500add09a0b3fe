import { calm } from '../../../src/sim/network.ts';
import type { Host } from './host.ts';
import type { Scheduler } from './scheduler.ts';
import type { World } from './world.ts';

/** Begins a fault or an action of the operator, and returns what ends it. */
export type Fault = () => (() => void) | undefined;

export const maxFaultMs = 50_000;

export function faultsOf(world: World, hosts: readonly Host[], scheduler: Scheduler): Readonly<Record<string, Fault>> {
  const { net, time } = world;
  /** Most faults strike a host that has work to do. */
  const onHost =
    (begin: (host: Host) => void, end: (host: Host) => void): Fault =>
    () => {
      const host = world.pick([scheduler.holder, ...scheduler.targets, world.pick(hosts)]);
      begin(host);
      return () => end(host);
    };
  const split = (sideOf: (host: Host) => number) => {
    net.groups = hosts.map(sideOf);
    return () => {
      net.groups = null;
    };
  };
  const restart = (host: Host): void => {
    host.killAgent();
    time.after(world.between(100, 3_000), () => host.startAgent());
  };
  const setFull = (isFull: boolean) => (host: Host) => Object.assign(host.disk, { isFull });
  const setSlow = (isSlow: boolean) => (host: Host) => Object.assign(host.keeper, { isSlow });
  return {
    'bad network': () => {
      net.weather = { loss: world.pick([0.03, 0.15]), duplication: 0.2, delayMs: [1, world.pick([40, 900])] };
      return () => {
        net.weather = calm;
      };
    },
    partition: () => split(() => world.pick([0, 1])),
    'deaf host': onHost(
      ({ index }) => net.deaf.add(index),
      ({ index }) => net.deaf.delete(index),
    ),
    'restart of an agent': onHost(restart, restart),
    'restart of a keeper': () => {
      const { keeper } = world.pick([scheduler.holder, ...scheduler.targets]);
      keeper.stop();
      time.after(world.between(100, 3_000), () => keeper.start());
      return undefined;
    },
    'power cut': onHost(
      (host) => host.powerOff(),
      (host) => host.boot(),
    ),
    'full disk': onHost(setFull(true), setFull(false)),
    'slow disk': onHost(setSlow(true), setSlow(false)),
    'failover from a living holder': () => {
      const { holder } = scheduler;
      const heal = split((host) => Number(host === holder));
      scheduler.failOver();
      // The votes for the old lease must outlast this.
      if (world.random() < 0.5) for (const host of hosts) if (host !== holder) restart(host);
      return heal;
    },
    move: () => void scheduler.move(),
    'other targets': () => void scheduler.chooseTargets(),
  };
}
