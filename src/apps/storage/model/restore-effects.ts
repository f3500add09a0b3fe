// What a restore does to the programs of an app.

import type { AppView } from '../../model/api.ts';
import { processesWith } from '../../model/move-view.ts';

/** The processes that mount one of the volumes. */
export function usersOf(app: AppView | null, names: readonly string[]): readonly string[] {
  return app === null ? [] : processesWith(app, names).flatMap(({ name, wanted }) => (wanted > 0 ? name : []));
}

/** A sentence about the jobs and runs that end if the files of these volumes are replaced. */
export function endedRunsLines(app: AppView | null, names: readonly string[]): readonly string[] {
  const ended = (app?.runs ?? []).filter(
    ({ volumes = [], state }) => ['starting', 'ready'].includes(state) && volumes.some((name) => names.includes(name)),
  );
  return ended.length === 0
    ? []
    : [
        `This ends ${ended.map(({ name }) => name).join(', ')}, which ${ended.length === 1 ? 'has' : 'have'} these files.`,
      ];
}

export function mayStillRunText(host: string): string {
  return `${host} may only be cut off, and still accept writes. Switch it off first.`;
}
