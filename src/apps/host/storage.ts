// Passes the schedule's wishes on to the keeper, and tells the scheduler what the keeper has.
import { errorText } from '../../base/error-text.ts';
import { type AppsState, storageOf } from '../model/state.ts';
import { type Keeper, KeeperError, type KeeperList } from '../volumes/keeper/api.ts';
import type { KeeperFacts } from './facts.ts';
import { duePromotions, ownIdentities } from './volumes.ts';

export interface StorageOptions {
  readonly keeper: Keeper;
  readonly hostId: string;
  /** Null unless a leader has confirmed it. */
  readonly state: () => AppsState | null;
  /** The facts or the folders have changed. */
  readonly onChange: () => void;
}

export function keeperFacts({ pool, volumes }: KeeperList): KeeperFacts {
  const entries = Object.entries(volumes).map(([name, { live, snapshots }]) => [
    name,
    {
      obstacle: live?.obstacle ?? undefined,
      snapshots: snapshots.flatMap(({ id, removedAtMs }) => (removedAtMs === undefined ? id : [])).join(' '),
    },
  ]);
  return { obstacle: pool.obstacle ?? undefined, volumes: Object.fromEntries(entries) };
}

const pauses = { waiting: 250, usual: 2_000, absent: 10_000 } as const;

/** It has its own loop, because the keeper may take long and must not delay the checks of instances. */
export class HostStorage {
  readonly #options: StorageOptions;
  /** Null: no keeper answers. */
  list: KeeperList | null = null;
  facts: KeeperFacts | undefined;
  problems: readonly string[] = [];

  constructor(options: StorageOptions) {
    this.#options = options;
  }

  /** Returns the time until the next pass. Passes must not overlap. */
  async pass(): Promise<number> {
    const { keeper, hostId, state, onChange } = this.#options;
    const problems: string[] = [];
    const attempt = (volume: string, work: Promise<unknown>): Promise<unknown> =>
      work.catch((error) => problems.push(`the volume ${volume}: ${errorText(error)}`));
    const promotions = duePromotions(state(), hostId);
    for (const { volume, ...request } of promotions) await attempt(volume, keeper.promote(volume, request));
    this.list = await keeper.list().catch((error) => {
      if (!(error instanceof KeeperError && error.code === 'absent')) problems.push(`keeper: ${errorText(error)}`);
      return null;
    });
    for (const { app, volume } of ownIdentities(state(), hostId)) {
      const [name, storage] = [`${app.name}/${volume}`, storageOf(app, volume)];
      const [kept, limit] = [this.list?.volumes[name], storage?.limitBytes ?? null];
      if (storage && kept && kept.limitBytes !== limit) await attempt(name, keeper.limit(name, limit));
    }
    const before = JSON.stringify(this.facts);
    this.facts = this.list === null ? undefined : keeperFacts(this.list);
    this.problems = problems;
    if (promotions.length > 0 || JSON.stringify(this.facts) !== before) onChange();
    if (this.list === null) return pauses.absent;
    return promotions.length > 0 && problems.length === 0 ? pauses.waiting : pauses.usual;
  }
}
