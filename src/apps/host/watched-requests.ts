import { type AppsState, appsOf } from '../model/state.ts';
import type { Router } from '../router/start.ts';
import type { AppFacts, RequestCounts } from './facts.ts';

/** Errors during a watch are compared with this period, which ends shortly before the new instance got requests. */
const beforeMs = 300_000;
const gapMs = 2_000;

/** The requests of each process whose update is being watched, before and since its start. */
export function watchedRequests(
  state: AppsState | null,
  router: Pick<Router, 'requests'>,
  nowMs: number,
): AppFacts['requests'] {
  const found: Record<string, RequestCounts> = {};
  for (const {
    name,
    updates: [update],
    processes,
  } of appsOf(state)) {
    if (update?.phase !== 'watch') continue;
    const since = update.entered;
    for (const process of Object.keys(processes)) {
      const during = router.requests(name, process, since, nowMs);
      const before = router.requests(name, process, since - beforeMs, since - gapMs);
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
  return found;
}
