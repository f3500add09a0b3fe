// Random loads, faults and actions against a process with a range, with the invariants that must hold after each round.
import { loadRules } from '../../../src/apps/host/load/series.ts';
import { seeded } from '../../../src/base/random.ts';
import { processOf, releaseOf } from '../../support/model-cluster.ts';
import type { Defects } from './cluster.ts';
import { LoadedShop } from './loaded-shop.ts';

export type ScalingInvariant = 'minimum' | 'maximum' | 'no oscillation' | 'a new leader changes nothing' | 'it follows';

export class ScalingViolation extends Error {
  readonly invariant: ScalingInvariant;

  constructor(invariant: ScalingInvariant, detail: string) {
    super(`${invariant}: ${detail}`);
    this.invariant = invariant;
  }
}

const ranges = { web: { min: 2, max: 8, requests: 50 }, worker: { min: 2, max: 5 } } as const;
const rates = [0, 40, 99, 104, 160, 245, 330, 2_000];
const steps = 8;

function release(image: string) {
  const processes = {
    web: processOf(image, { instances: 2, autoscale: ranges.web, priority: 1, memory: 2 ** 29 }),
    // Three hosts have room for nine instances, so its minimum keeps web below its maximum.
    worker: processOf('worker', { instances: 2, autoscale: ranges.worker }),
  };
  return releaseOf(image, { processes });
}

export async function playScaling(seed: number, defects: Defects = {}): Promise<void> {
  const random = seeded(seed);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random() * items.length)]!;
  const shop = new LoadedShop(3, 2 ** 31);
  shop.sources = { ...shop.sources, ...defects.sources };
  const story: string[] = [];
  const ensure = (holds: boolean, invariant: ScalingInvariant, detail: string): void => {
    if (!holds) throw new ScalingViolation(invariant, [detail, `seed ${seed}`, ...story, ...shop.texts].join('\n'));
  };
  const wanted = (): number => shop.state.apps.shop?.processes.web?.wanted ?? 0;
  await shop.deploy(release('a'));
  let [last, grownAtMs, isDisturbed] = [wanted(), 0, false];
  shop.check = () => {
    for (const [name, { min, max }] of Object.entries(ranges)) {
      const all = Object.values(shop.state.apps.shop?.instances ?? {}).filter(({ process }) => process === name);
      const staying = all.filter(({ leaving }) => !leaving).length;
      const count = shop.state.apps.shop?.processes[name]?.wanted ?? 0;
      // A lost host takes room away, and an update has old and new instances.
      ensure(count >= min && (isDisturbed || staying >= min), 'minimum', `${name} has ${staying} of ${count}`);
      ensure(count <= max && (isDisturbed || staying <= max), 'maximum', `${name} has ${staying} of ${count}`);
    }
    const calmMs = shop.nowMs - grownAtMs;
    ensure(wanted() >= last || calmMs >= loadRules.calmMs, 'no oscillation', `it shrinks ${calmMs} ms after growing`);
    if (wanted() > last) grownAtMs = shop.nowMs;
    last = wanted();
  };

  const events = {
    async load() {
      shop.rate = pick(rates);
      await shop.play(pick([10, 60, 340]));
    },
    async waves() {
      const [low, high] = [pick(rates), pick(rates)];
      const turns: number[] = [];
      for (let wave = 0; wave < 10; wave++) {
        shop.rate = wave % 2 === 0 ? high : low;
        await shop.play(wave % 2 === 0 ? 10 : 80);
        turns.push(wanted());
      }
      const first = turns.findIndex((count, index) => count < (turns[index - 1] ?? 0));
      const growsAgain = first > 0 && turns.some((count, index) => index > first && count > turns[index - 1]!);
      ensure(!growsAgain, 'no oscillation', `the same waves give ${turns}`);
    },
    async election() {
      const before = wanted();
      shop.leader = pick([...shop.hosts.keys()].filter((name) => name !== shop.leader));
      for (const name of shop.hosts.keys()) shop.silent.add(name);
      // The reports arrive one after the other, and each is only a part of the load.
      for (const name of shop.hosts.keys()) {
        await shop.round();
        ensure(wanted() >= before, 'a new leader changes nothing', `${before} became ${wanted()}`);
        shop.silent.delete(name);
      }
    },
    async restart() {
      shop.meters.delete(pick([...shop.hosts.keys()]));
      await shop.play(10);
    },
    async loss() {
      const host = shop.host(pick([...shop.hosts.keys()].filter((name) => name !== shop.leader)));
      [host.isDead, isDisturbed] = [true, true];
      await shop.play(20);
      host.isDead = false;
      await shop.play(100);
      isDisturbed = false;
    },
    async update() {
      isDisturbed = true;
      await shop.deploy(release(`image${story.length}`));
      await shop.play(70);
      isDisturbed = false;
    },
  };
  const names = ['load', 'load', 'load', 'waves', 'election', 'election', 'restart', 'loss', 'update'] as const;
  for (let step = 0; step < steps; step++) {
    const name = pick(names);
    await events[name]();
    story.push(`${name}: ${shop.rate}/s, ${wanted()} wanted`);
  }
  await shop.play(400);
  const needed = (load: number): number => Math.min(7, Math.max(2, Math.ceil(load / ranges.web.requests)));
  const [count, workers] = [shop.count('web'), shop.count('worker')];
  const isNear = count >= needed(shop.rate / 1.13) && count <= needed(shop.rate * 1.03);
  ensure(isNear && workers === Math.min(5, 9 - count), 'it follows', `${count} and ${workers} for ${shop.rate}/s`);
}
