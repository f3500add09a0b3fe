// Simulated hosts whose agents carry out the scheduler's orders with the product's code.
import { appsStateOf } from '../../../src/apps/model/state.ts';
import { HostOrders, type OrderKeeper } from '../../../src/apps/storage/host-orders.ts';
import { KeeperError } from '../../../src/apps/storage/model/keeper-api.ts';
import { type Answer, Violation } from './cluster.ts';
import type { Machine } from './machine.ts';
import { PoolCluster } from './pool-cluster.ts';

export class OrderCluster extends PoolCluster {
  /** The keepers of these hosts refuse each change. */
  readonly refusing = new Map<Machine, KeeperError>();
  /** The number of changes that keepers were asked for. */
  calls = 0;
  readonly #agents = new Map<Machine, HostOrders>();

  override async round(button?: object): Promise<Answer> {
    const answer = await super.round(button);
    for (const machine of this.connected) {
      const keeper = this.#keeperOf(machine);
      const agent = this.#agents.get(machine) ?? new HostOrders(keeper, machine.id);
      this.#agents.set(machine, agent);
      const state = appsStateOf(machine.schedule);
      await agent.pass(() => state);
      machine.pool!.orders = agent.reports(state, await keeper.list());
    }
    return answer;
  }

  restartAgent(machine: Machine): void {
    this.#agents.delete(machine);
    machine.pool!.orders = undefined;
  }

  /** The clients of a volume expect their writes under any name. */
  override ledger(volume: string) {
    return super.ledger(this.app?.identities?.[volume]?.id ?? volume);
  }

  override deleted(volume: string, writes: readonly number[]): void {
    const last = writes.at(-1);
    const places = this.machines.flatMap(({ disk, pool }) =>
      pool!.names().flatMap((name) => [disk.get(name)?.folder, ...pool!.of(name)]),
    );
    if (last !== undefined && !places.some((place) => place?.writes.includes(last)))
      throw new Violation('no data is deleted that exists nowhere else', `the write ${last} of ${volume}`);
  }

  /** The names under which the host has a folder or snapshots of the volume that are not removed. */
  namesOf({ disk, pool }: Machine, id: string): string[] {
    const isThere = (name: string): boolean =>
      disk.get(name)?.record?.id === id ||
      pool!.of(name).some(({ volume, removedAtMs }) => volume?.id === id && removedAtMs === undefined);
    return pool!.names().filter(isThere);
  }

  #keeperOf(machine: Machine): OrderKeeper {
    const pool = machine.pool!;
    const nameOf = (title: string): string => title.replace('shop/', '');
    const change = async (work: () => void): Promise<void> => {
      this.calls += 1;
      if (this.refusing.has(machine)) throw this.refusing.get(machine);
      work();
    };
    return {
      list: async () => ({
        volumes: Object.fromEntries(pool.names().map((name) => [`shop/${name}`, pool.kept(name)])),
      }),
      rename: (volume, to, scope) => change(() => pool.rename(nameOf(volume), nameOf(to), scope!)),
      remove: (volume, scope) => change(() => pool.remove(nameOf(volume), scope!)),
      unremove: (volume, scope) => change(() => pool.unremove(nameOf(volume), scope!)),
      discard: (volume, id) =>
        change(() => {
          const [holder] = pool.of(nameOf(volume)).find((each) => each.id === id)?.holds ?? [];
          if (holder !== undefined) throw new KeeperError('busy', `it is held by ${holder}`);
          pool.discard(nameOf(volume), [id]);
        }),
    };
  }
}
