import type { AppFacts, RequestCounts } from '../model/host-facts.ts';
import { type AppsState, appsOf } from '../model/state.ts';
import type { Router } from '../router/api.ts';
import type { Requests } from '../router/request-counts.ts';

/**
 * Errors during a watch are compared with this period. It ends before the update, because the 503s while a process with
 * a volume restarts would excuse as many errors of the new release.
 */
const beforeMs = 300_000;
const gapMs = 2_000;

interface Routed {
  /** The start of the watch. */
  readonly since: number;
  readonly atMs: number;
}

interface Baseline {
  /** The start of the update. */
  readonly since: number;
  readonly byProcess: ReadonlyMap<string, Requests | null>;
}

/** Counts the requests of each process whose update is being watched, before and since its start. */
export class WatchedRequests {
  /** By app. Until the doors of this host lead to the new instances, its answers say nothing about them. */
  #routed: ReadonlyMap<string, Routed> = new Map();
  /** By app. The router forgets these counts before a long `prepare` has ended. */
  #baselines: ReadonlyMap<string, Baseline> = new Map();

  /** `hasDoors`: the door table of this state is in effect. */
  count(
    state: AppsState | null,
    router: Pick<Router, 'requests'>,
    hasDoors: boolean,
    nowMs: number,
  ): AppFacts['requests'] {
    const found: Record<string, RequestCounts> = {};
    const routed = new Map<string, Routed>();
    const baselines = new Map<string, Baseline>();
    for (const {
      name,
      updates: [update],
      processes,
    } of appsOf(state)) {
      if (update?.phase === undefined) continue;
      const kept = this.#baselines.get(name);
      const count = (process: string) =>
        [process, router.requests(name, process, update.since - beforeMs, update.since - gapMs)] as const;
      const baseline =
        kept?.since === update.since
          ? kept
          : { since: update.since, byProcess: new Map(Object.keys(processes).map(count)) };
      baselines.set(name, baseline);
      if (update.phase !== 'watch') continue;
      const [since, known] = [update.entered, this.#routed.get(name)];
      if (known?.since !== since && !hasDoors) continue;
      const atMs = known?.since === since ? known.atMs : Math.max(since, nowMs);
      routed.set(name, { since, atMs });
      for (const process of Object.keys(processes)) {
        // The old instances refuse a page that only the new ones have, so only the pages of the former release count.
        const during = router.requests(
          name,
          process,
          atMs,
          nowMs,
          update.steps.find(({ name }) => name === 'start')?.from ?? since,
        );
        const before = baseline.byProcess.get(process);
        if (during === null) continue;
        found[`${name}/${process}`] = {
          since,
          ...during,
          requests_before: before?.requests ?? 0,
          errors_before: before?.errors ?? 0,
          accepted_before: before?.accepted ?? 0,
          refused_before: before?.refused ?? 0,
        };
      }
    }
    [this.#routed, this.#baselines] = [routed, baselines];
    return found;
  }
}
