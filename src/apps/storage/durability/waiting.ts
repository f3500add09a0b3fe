import type { Waiting } from '../../../features/databases/synchronous/at-start.ts';
import { type AppState, identityOf } from '../../model/state.ts';

/** It follows the schedule and not the release of an instance, because a failover relies on the schedule. */
export function waitingOf(app: AppState, volumes: readonly string[]): Waiting {
  const log = volumes.map((name) => identityOf(app, name)?.log).find((each) => each && each.state !== 'ending');
  return log === undefined ? 'never' : log.strict ? 'always' : 'guarded';
}
