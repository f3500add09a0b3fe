// Finds out whether the words of `volumes move` name one process or volume, or all lost volumes of an app or a host.
import { type AppState, specOf } from '../../apps/model/state.ts';
import { lostLeads } from '../../apps/storage/model/ways-out.ts';
import { ownEntry } from '../../base/own-entry.ts';
import { UsageError } from '../../client/exits.ts';
import type { Session } from '../remote/session.ts';
import { knownState } from './lost-volumes.ts';
import { type MoveOptions, move } from './move.ts';
import { moveLost } from './move-lost.ts';

export async function moveNamed(
  session: Session,
  { name, host }: { readonly name: string | undefined; readonly host: string | undefined },
  options: MoveOptions & { readonly from?: string },
): Promise<number> {
  const { from, force, empty, useCopy } = options;
  const isPlain = host === undefined && !force && !empty && !useCopy;
  const slash = name?.indexOf('/') ?? -1;
  if (name === undefined && from === undefined) throw new UsageError('name an app, APP/VOLUME, or --from HOST');
  if (from !== undefined && (!isPlain || slash !== -1))
    throw new UsageError(
      '--from takes only an app. For a host, --use-copy, --empty or --force, name APP/VOLUME instead',
    );
  if (name !== undefined && slash !== -1)
    return move(session, await session.appOr(name.slice(0, slash)), { name: name.slice(slash + 1), host }, options);
  const state = await knownState(session.cluster);
  const app = name && (await session.appOr(name));
  if (name !== undefined && from === undefined) {
    const project = await session
      .appOr(undefined)
      .catch((error) => (error instanceof UsageError ? '' : Promise.reject(error)));
    const [whole, own] = [ownEntry(state?.apps, app ?? ''), ownEntry(state?.apps, project)];
    if (project === '' && whole === undefined) throw new Error(`there is no app "${app}". Name a volume as APP/VOLUME`);
    // An app may have a volume of its own name, and the advice for its lost volumes must still continue all.
    const isAdvised = isPlain && own !== undefined && own === whole && lostLeads(own).length > 0;
    if (whole === undefined || (hasPart(own, name) && !isAdvised))
      return move(session, project, { name, host }, options);
    if (!isPlain) throw new UsageError(`for a host, --use-copy, --empty or --force, name one volume as ${app}/VOLUME`);
  }
  if (state === null) throw new Error('this host has no schedule; see: stellwerk status');
  return moveLost(session, state, { app, from }, options);
}

function hasPart(app: AppState | undefined, name: string): boolean {
  if (app === undefined) return false;
  return [app.volumes, app.processes, specOf(app, app.release)?.jobs ?? {}].some((each) => Object.hasOwn(each, name));
}
