import { callOrNull } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { AppView } from '../../model/api.ts';
import { ungrouped } from '../../model/ungrouped-problems.ts';

/** Finds out which instances had to be killed while a command watched their app. */
export class KillWatch {
  /** By host, container and start. A new instance may get the name of one that has ended. */
  readonly #seen = new Map<string, { readonly host: string; readonly container: string }>();
  #current: ReadonlySet<string> = new Set();

  see(view: Pick<AppView, 'processes'> | null): void {
    const instances = view?.processes.flatMap((process) => process.instances) ?? [];
    const entries = instances.map((each) => [`${each.host} ${each.container} ${each.since}`, each] as const);
    for (const [key, instance] of entries) this.#seen.set(key, instance);
    this.#current = new Set(entries.map(([key]) => key));
  }

  /** Complete sentences. A failed request must not change the result of the command, so it gives none. */
  async warnings(cluster: Pick<Cluster, 'get'>): Promise<readonly string[]> {
    const ended = [...this.#seen].flatMap(([key, instance]) => (this.#current.has(key) ? [] : [instance]));
    if (ended.length === 0) return [];
    const answer = await callOrNull(cluster, 'GET /v1/problems');
    return ungrouped(answer?.problems ?? [])
      .filter(({ kind }) => kind === 'instance-killed')
      .filter(({ host, instance }) => ended.some((each) => each.host === host && each.container === instance))
      .map(({ host, message, advice }) => `On ${host}, ${message}. ${advice}`);
  }
}
