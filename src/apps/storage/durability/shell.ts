// All work of one host for synchronous commits: as a holder, as a receiver and as a voter.

import type { LogFacts } from '../../model/durability.ts';
import type { AppsState } from '../../model/state.ts';
import { identityAt } from '../replication/plan.ts';
import { Guard, type GuardOptions, type Primary } from './guard.ts';
import type { stepGuard } from './guard-step.ts';
import { durableVolumes } from './plan.ts';
import { Receiver, type ReceiverOptions } from './receiver.ts';
import { LogVotes, type VoteOptions } from './votes.ts';

export interface DurabilityPorts extends Pick<VoteOptions, 'releasesFile'>, Pick<ReceiverOptions, 'store'> {
  readonly newPrimary: () => Primary;
}

export interface DurabilityOptions extends DurabilityPorts, VoteOptions, ReceiverOptions, Pick<GuardOptions, 'hostId'> {
  readonly steps: VoteOptions['steps'] & { readonly guard: typeof stepGuard };
  readonly state: () => AppsState | null;
}

export class Durability {
  readonly #options: DurabilityOptions;
  /** By volume, id and generation. */
  readonly #guards = new Map<string, { readonly volume: string; readonly guard: Guard }>();
  readonly votes: LogVotes;
  readonly receiver: Receiver;

  constructor(options: DurabilityOptions) {
    this.#options = options;
    this.votes = new LogVotes(options);
    this.receiver = new Receiver(options);
  }

  get problems(): readonly string[] {
    const own = [...this.#guards.values()].map(({ guard }) => guard.problem);
    return [...[...own, this.votes.problem].filter((each) => each !== undefined), ...this.receiver.problems];
  }

  /** Whether the server of this volume must get no clients. */
  isFenced(volume: string): boolean {
    return [...this.#guards.values()].some(
      (each) => each.volume === volume && each.guard.isFenced && !each.guard.isStopped,
    );
  }

  /** Call it when the schedule may have changed. It does not wait for the keeper, which may be busy for minutes. */
  guard(): void {
    const { state, hostId, steps, newPrimary } = this.#options;
    this.votes.seal();
    const own = durableVolumes(state()).filter(
      ({ identity: { host_id, lost, claim, basis } }) => host_id === hostId && !lost && !claim && !basis,
    );
    const due = new Map(own.map((each) => [`${each.volume} ${each.identity.id} ${each.identity.generation}`, each]));
    for (const [key, { volume, guard }] of this.#guards) {
      const isElsewhere = (identityAt(state(), volume)?.host_id ?? hostId) !== hostId;
      if (isElsewhere && !guard.isStopped) guard.depose();
      // The schedule may also return to a generation whose guard was deposed.
      else if (!due.has(key) || guard.isDeposed) {
        guard.stop();
        this.#guards.delete(key);
      }
    }
    for (const [key, each] of due) {
      const known = this.#guards.get(key)?.guard;
      known?.follow(each);
      if (known !== undefined) continue;
      const options = { ...this.#options, step: steps.guard, votes: this.votes, primary: newPrimary() };
      this.#guards.set(key, { volume: each.volume, guard: new Guard(options, each) });
    }
  }

  facts(): Readonly<Record<string, LogFacts>> | undefined {
    const guards = [...this.#guards.values()].filter(({ guard }) => !guard.isDeposed);
    const entries = durableVolumes(this.#options.state()).map(({ volume, identity }) => [
      volume,
      {
        ...this.votes.facts(identity),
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
