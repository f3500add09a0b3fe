// Carries out the scheduler's orders through the keeper, and remembers the results until the scheduler has them.
import { errorText } from '../../base/error-text.ts';
import type { AppsState } from '../model/state.ts';
import type { OrderReport } from '../model/volume-orders.ts';
import { type Keeper, KeeperError, type KeeperList } from './model/keeper-api.ts';
import { mustWait, type OwnOrder, ownOrders, stepsOf } from './order-plan.ts';

export type OrderKeeper = Pick<Keeper, 'rename' | 'remove' | 'unremove' | 'discard'> & {
  list(): Promise<Pick<KeeperList, 'volumes'> & Partial<KeeperList>>;
};

/** A container or a transfer that is ending needs a moment, and is not worth a report. */
const quietAttempts = 25;

export class HostOrders {
  readonly #keeper: OrderKeeper;
  readonly #hostId: string;
  /** By token. After a restart of the agent, it tries all open orders again. */
  readonly #results = new Map<string, OrderReport & { readonly attempts: number }>();

  constructor(keeper: OrderKeeper, hostId: string) {
    this.#keeper = keeper;
    this.#hostId = hostId;
  }

  /** `confirmed` is asked before each order, because a keeper may take long. Returns whether to try again soon. */
  async pass(confirmed: () => AppsState | null): Promise<boolean> {
    if (confirmed() === null) return false;
    const open = (): readonly OwnOrder[] => ownOrders(confirmed(), this.#hostId);
    const tokens = open().map(({ order }) => order.token);
    for (const token of this.#results.keys()) if (!tokens.includes(token)) this.#results.delete(token);
    // One volume may have to give up a name before another can get it.
    const taken = new Set<string>();
    for (const token of tokens) {
      const [own, before] = [open().find(({ order }) => order.token === token), this.#results.get(token)];
      if (own === undefined || (before !== undefined && !before.busy)) continue;
      const titles = Object.keys(own.order.names).map((name) => `${own.app.name}/${name}`);
      const result = mustWait(own) || titles.some((title) => taken.has(title)) ? null : await this.#carryOut(own);
      if (result !== null) this.#results.set(token, { ...result, attempts: (before?.attempts ?? 0) + 1 });
      if (result === null || result.busy) for (const title of titles) taken.add(title);
    }
    return [...this.#results.values()].some(({ busy, attempts }) => busy && attempts < quietAttempts);
  }

  /** By token. Undefined: there are none. */
  reports(state: AppsState | null, { volumes }: Pick<KeeperList, 'volumes'>): Record<string, OrderReport> | undefined {
    const entries = ownOrders(state, this.#hostId).flatMap(({ app, order: { token, volume } }) => {
      const { attempts = 0, ...result } = this.#results.get(token) ?? {};
      if (attempts < (this.#results.get(token)?.busy ? quietAttempts : 1)) return [];
      return [[token, { ...result, ...(volumes[`${app.name}/${volume}`]?.live && { folder: true }) }]];
    });
    return entries.length === 0 ? undefined : Object.fromEntries(entries);
  }

  /** Null: no keeper runs. */
  async #carryOut(own: OwnOrder): Promise<OrderReport | null> {
    const keeper = this.#keeper;
    try {
      const { pool, volumes } = await keeper.list();
      // A pool that is not mounted shows no volumes.
      if (pool?.problem !== undefined && pool.obstacle !== null) return { failure: pool.obstacle, busy: true };
      const steps = stepsOf(own, { volumes });
      if (typeof steps === 'string') return { failure: steps };
      for (const step of steps) {
        if (step.call === 'discard') await keeper.discard(step.volume, step.snapshot);
        else if (step.call === 'rename') await keeper.rename(step.volume, step.to, step.scope);
        else await keeper[step.call](step.volume, step.scope);
      }
      return {};
    } catch (error) {
      const code = error instanceof KeeperError ? error.code : 'failed';
      // A copy holds its snapshot for as long as the volume does not change.
      const isPassing = code === 'busy' && own.order.kind !== 'discard';
      return code === 'absent' ? null : { failure: errorText(error), ...(isPassing && { busy: true }) };
    }
  }
}
