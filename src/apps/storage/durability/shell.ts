// All work of one host for the key `durability`: as a holder, as a receiver and as a voter.

import type { LogFacts } from '../../model/durability.ts';
import type { AppsState } from '../../model/state.ts';
import { Guard, type GuardOptions, type Primary } from './guard.ts';
import type { stepGuard } from './guard-step.ts';
import { durableVolumes } from './plan.ts';
import { Receiver, type ReceiverOptions } from './receiver.ts';
import { type ReleaseOptions, Releases, type stepRelease } from './releases.ts';

export interface DurabilityPorts extends Pick<ReleaseOptions, 'releasesFile'>, Pick<ReceiverOptions, 'store'> {
  readonly newPrimary: () => Primary;
}

export interface DurabilityOptions
  extends DurabilityPorts,
    Omit<ReleaseOptions, 'step'>,
    ReceiverOptions,
    Pick<GuardOptions, 'hostId'> {
  readonly steps: { readonly guard: typeof stepGuard; readonly release: typeof stepRelease };
  readonly state: () => AppsState | null;
}

export class Durability {
  readonly #options: DurabilityOptions;
  /** By volume, id and generation. */
  readonly #guards = new Map<string, { readonly volume: string; readonly guard: Guard }>();
  readonly releases: Releases;
  readonly receiver: Receiver;

  constructor(options: DurabilityOptions) {
    this.#options = options;
    this.releases = new Releases({ ...options, step: options.steps.release });
    this.receiver = new Receiver(options);
  }

  get problems(): readonly string[] {
    return [...[...this.#guards.values()].flatMap(({ guard }) => guard.problem ?? []), ...this.receiver.problems];
  }

  /** Call it when the schedule may have changed. It does not wait for the keeper, which may be busy for minutes. */
  guard(): void {
    const { state, hostId, steps, newPrimary } = this.#options;
    const own = durableVolumes(state()).filter(
      ({ identity: { host_id, lost, claim, basis } }) => host_id === hostId && !lost && !claim && !basis,
    );
    const due = new Map(own.map((each) => [`${each.volume} ${each.identity.id} ${each.identity.generation}`, each]));
    for (const [key, { guard }] of this.#guards) {
      if (due.has(key)) continue;
      guard.stop();
      this.#guards.delete(key);
    }
    for (const [key, each] of due) {
      const known = this.#guards.get(key)?.guard;
      known?.follow(each);
      if (known !== undefined) continue;
      const options = { ...this.#options, step: steps.guard, releases: this.releases, primary: newPrimary() };
      this.#guards.set(key, { volume: each.volume, guard: new Guard(options, each) });
    }
  }

  facts(): Readonly<Record<string, LogFacts>> | undefined {
    const guards = [...this.#guards.values()];
    const entries = durableVolumes(this.#options.state()).map(({ volume, identity }) => [
      volume,
      {
        released: this.releases.of(identity.id) || undefined,
        won: identity.basis?.won,
        ...guards.find((each) => each.volume === volume)?.guard.facts,
        ...this.receiver.facts.get(volume),
      },
    ]);
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  }

  stop(): Promise<void> {
    for (const { guard } of this.#guards.values()) guard.stop();
    return this.receiver.stop();
  }
}
