// Decides what a host that shuts down has to wait for. `volume` is `APP/VOLUME`.
import { type AppsState, appsOf } from '../../model/state.ts';
import { ownIdentities } from '../claims.ts';
import type { CopyNotes } from '../host-storage.ts';
import { failsOver } from '../model/durability-view.ts';
import { type Containers, containersOf } from '../model/users.ts';

/** Providers cut the power a few minutes after they have asked for a shutdown, some after 90 s. */
export const limitsMs = { answer: 20_000, handover: 60_000, copy: 60_000, failingCopy: 15_000 } as const;

/** Whether a volume that fails over is about to leave the host, or any move has stopped its programs. */
export function awaitsHandover(state: AppsState | null, hostId: string, waitedMs: number): boolean {
  const isLeaving = appsOf(state).some(({ identities }) =>
    Object.values(identities).some(
      ({ moving, ...identity }) =>
        moving && state?.hosts[moving.from]?.id === hostId && (failsOver(identity) || moving.phase !== 'copy'),
    ),
  );
  const mayLeave = ownIdentities(state, hostId).some(({ identity }) => failsOver(identity) && identity.copies);
  // A cluster without a leader never answers.
  const isAnswered = Object.values(state?.hosts ?? {}).some(({ id, shutting_down }) => id === hostId && shutting_down);
  return waitedMs < limitsMs.handover && (isLeaving || (mayLeave && !isAnswered && waitedMs < limitsMs.answer));
}

/** For each app, the volumes that have copies and the containers that write to them. */
export function copiedVolumes(
  state: AppsState | null,
  hostId: string,
): readonly (Containers & { readonly volumes: readonly string[] })[] {
  const copied = ownIdentities(state, hostId).filter(({ identity }) => identity.copies && !identity.lost);
  return [...new Set(copied.map(({ app }) => app))].map((app) => {
    const names = copied.flatMap((each) => (each.app === app ? each.volume : []));
    return { volumes: names.map((name) => `${app.name}/${name}`), ...containersOf(app, names) };
  });
}

export interface MissingCopy {
  readonly volume: string;
  readonly target: string;
  readonly problem: string | null;
}

/** The copies that may lack a write from before `stoppedAtMs`. */
export function missingCopies(
  state: AppsState | null,
  hostId: string,
  notes: CopyNotes,
  stoppedAtMs: number,
): readonly MissingCopy[] {
  return ownIdentities(state, hostId).flatMap(({ app, volume: name, identity: { copies, moving, lost, claim } }) => {
    const volume = `${app.name}/${name}`;
    // The last transfer of a move is ordered only when the scheduler has seen the programs end.
    const targets = new Set([...Object.keys(copies ?? {}), ...(moving?.phase === 'stop' ? [moving.to] : [])]);
    return [...(lost || claim || app.wipe ? [] : targets)].flatMap((target) => {
      const { upTo = null, problem = null } = notes[volume]?.sent[target] ?? {};
      return (upTo ?? 0) > stoppedAtMs ? [] : [{ volume, target, problem }];
    });
  });
}

/** A copy whose transfer fails gets less time, because its host is probably down as well. */
export function awaitsCopies(missing: readonly MissingCopy[], waitedMs: number): boolean {
  return missing.some(({ problem }) => waitedMs < (problem === null ? limitsMs.copy : limitsMs.failingCopy));
}
