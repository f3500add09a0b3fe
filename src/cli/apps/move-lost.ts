// `volumes move APP` and `volumes move --from HOST`, which continue all lost volumes from their copies.
import { ActionRefused, appView, sendAction } from '../../apps/deployment/cluster/requests.ts';
import { processesWith } from '../../apps/model/move-view.ts';
import type { AppState, AppsState } from '../../apps/model/state.ts';
import { presenceText } from '../../apps/storage/model/copy-view.ts';
import { groupOf, lostLeads } from '../../apps/storage/model/ways-out.ts';
import { groupBy } from '../../base/group-by.ts';
import { exits } from '../../client/exits.ts';
import { tell } from '../../terminal/tell.ts';
import { inSteps, partlyDoneText } from '../remote/interrupt.ts';
import type { Session } from '../remote/session.ts';
import { settle } from './change.ts';
import { holdingsOf, lostAmong, waysLines } from './lost-volumes.ts';
import { type MoveOptions, sendMove } from './move.ts';

/** Without `app`, of all apps. Without `from`, of all hosts. */
export interface Scope {
  readonly app?: string | undefined;
  readonly from?: string | undefined;
}

interface Moved {
  readonly app: AppState;
  readonly volumes: readonly string[];
  readonly revision: number;
}

/** A volume that cannot continue does not hold back the others. */
export async function moveLost(
  session: Session,
  state: AppsState,
  scope: Scope,
  options: MoveOptions,
): Promise<number> {
  const { cluster, print } = session;
  const lost = Object.values(state.apps)
    .filter(({ name }) => name === (scope.app ?? name))
    .flatMap((app) => lostLeads(app).map((volume) => ({ app, volume })))
    .filter(({ app, volume }) => scope.from === undefined || app.volumes[volume] === scope.from);
  if (lost.length === 0)
    throw new Error(
      `${nothingLostText(state, scope)}\nOnly a leader declares a volume lost. If most hosts are down, see:  stellwerk status`,
    );
  const moved: Moved[] = [];
  const off: string[] = [];
  const moveAll = async (): Promise<void> => {
    for (const { app, volume } of lost) {
      const held = lostAmong(app, [volume]);
      const titles = held.map((each) => `${app.name}/${each.volume}`).join(', ');
      try {
        await sendAction(cluster, app.name, { action: 'survey' });
        const action = { action: 'move', process: volume, careful: true } as const;
        const { revision, note, dataUpTo, host } = await sendMove(cluster, app.name, action, off, options);
        const text = dataUpTo === undefined ? (note ?? '') : `continues on ${host}. ${presenceText(dataUpTo)}`;
        print({ app: app.name, volumes: held.map((each) => each.volume), host, dataUpTo }, `${titles}: ${text}`);
        moved.push({ app, volumes: groupOf(app, volume), revision });
      } catch (error) {
        if (!(error instanceof ActionRefused)) throw error;
        const ways = error.code === 'unavailable' ? [] : waysLines(await holdingsOf(cluster, state), held);
        tell(`${titles} cannot continue: ${error.message}`, ...ways);
      }
    }
  };
  await inSteps(partlyDoneText, moveAll);
  if (moved.length === 0) return exits.notFine;
  const codes = await Promise.all(
    [...groupBy(moved, ({ app }) => app.name)].map(([app, own]) => settleApp(session, app, own, options)),
  );
  return codes.find((code) => code !== exits.fine) ?? (moved.length < lost.length ? exits.partly : exits.fine);
}

async function settleApp(session: Session, app: string, moved: readonly Moved[], { deadline }: MoveOptions) {
  const view = await appView(session.cluster, app);
  const volumes = moved.flatMap((each) => each.volumes);
  const names = view === null ? [] : processesWith(view, volumes).map(({ name }) => name);
  const revision = Math.max(...moved.map((each) => each.revision));
  return names.length === 0 ? exits.fine : settle(session, { app, revision, names, deadline });
}

function nothingLostText({ hosts }: AppsState, { app, from }: Scope): string {
  if (from === undefined)
    return `${app} has no lost volume. To move one with its data, name it:  stellwerk volumes move ${app}/VOLUME`;
  const drain = Object.hasOwn(hosts, from) ? ` To empty a host that runs:  stellwerk hosts drain ${from}` : '';
  return `no volume${app === undefined ? '' : ` of ${app}`} is lost on ${from}.${drain}`;
}
