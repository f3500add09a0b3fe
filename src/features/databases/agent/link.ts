// pg_upgrade in place of a dump. It works on a clone of the old files, so a dump can still follow if it fails.

import { operateUntilDone, volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { errorText } from '../../../base/error-text.ts';
import { AgentUnreachable } from '../../../client/exits.ts';
import { type Installation, installationIn, linkObstacle } from '../linkable.ts';
import { scriptExits } from '../scripts.ts';
import { spaceIn } from '../upgrade.ts';
import type { Work } from './change.ts';
import { selectIn } from './select.ts';
import { ask, outputOf, type Server, serverOf, stampOf, ToolFailure } from './server.ts';

export interface Link {
  readonly former: Installation;
  readonly next: Installation;
  /** The size of the data. */
  readonly bytes: number;
  /** When the new volume had its first clone. */
  readonly clonedMs: number;
}

/** A reason for a dump. Any other failure, such as a lost connection, must not choose the longer stop. */
class Unfit extends Error {}

/** For a failure that a dump may not have. */
export function adviseDump({ signal }: Server, error: unknown): never {
  signal?.throwIfAborted();
  throw new Error(`${errorText(error)}\nTo upgrade without pg_upgrade, add --dump.`);
}

/** Returns the name of the folder in the new volume. */
async function cloneFormer({ cluster, app, from, to }: Work, { host, signal }: Server, label: string): Promise<string> {
  const request = { host, to: to.volumes[0] ?? '', label };
  const { folder } = await operateUntilDone(cluster, [app, from.volumes[0] ?? '', 'clone'], request, signal).catch(
    (error: unknown) => Promise.reject(error instanceof AgentUnreachable ? error : new Unfit(errorText(error))),
  );
  if (folder === undefined) throw new Unfit(`${host} has named no folder`);
  return folder;
}

async function fallBackIfUnfit(
  { report }: Work,
  server: Server,
  next: Installation | null,
  error: unknown,
): Promise<null> {
  if (!(error instanceof Unfit || error instanceof ToolFailure)) adviseDump(server, error);
  server.signal?.throwIfAborted();
  report.note(`pg_upgrade does not fit, so the data is dumped and loaded: ${errorText(error)}`);
  if (next !== null) await ask(server, 'unlink', [next.data]).catch((failure: unknown) => adviseDump(server, failure));
  return null;
}

function requireLinkable(former: Installation, next: Installation): void {
  const obstacle = linkObstacle(former, next);
  if (obstacle !== null) throw new Unfit(obstacle);
}

/**
 * Does all that needs no stop of the app. `fresh` is the new server, without data. Null: it needs a dump.
 *
 * Other hosts can fetch a first clone while the app runs. The second shares most of its blocks.
 */
export async function prepareLink(work: Work, fresh: Server, token: string): Promise<Link | null> {
  const { cluster, app, name, from, to } = work;
  let next: Installation | null = null;
  try {
    if (from.volumes.length !== 1 || to.volumes.length !== 1) throw new Unfit('the database has several volumes');
    const { volumes, silent } = await volumesOn(cluster, app);
    const old = volumes.find((each) => each.name === from.volumes[0]);
    // A host that is late with its list can still clone, or else refuses that.
    if (old?.obstacle && !Object.hasOwn(silent, old.host ?? ''))
      throw new Unfit(`the volume "${old.name}" gets no snapshots: ${old.obstacle}`);
    const serving = { ...fresh, ...serverOf(fresh.exec, await selectIn(cluster, app, name)) };
    const former = installationIn(await ask(serving, 'linkable'));
    next = installationIn(await ask(fresh, 'linkable'));
    requireLinkable(former, next);
    await ask(fresh, 'adopt', [next.data, former.programs], outputOf(serving, 'programs'));
    await cloneFormer(work, fresh, `upgrade ${token} early`);
    const [space, clonedMs] = await Promise.all([ask(serving, 'space'), stampOf(fresh)]);
    return { former, next, bytes: spaceIn(space).dataBytes || 0, clonedMs };
  } catch (error) {
    return fallBackIfUnfit(work, fresh, next, error);
  }
}

/** Call it while no server has the old volume. Null: it needs a dump. */
export function cloneStopped(work: Work, idle: Server, { next }: Link, token: string): Promise<string | null> {
  return cloneFormer(work, idle, `upgrade ${token}`).catch((error: unknown) =>
    fallBackIfUnfit(work, idle, next, error),
  );
}

/** The app has run since `prepareLink`, and may have added a subscription or an extension. */
export async function isStillLinkable(work: Work, source: Server, idle: Server, { next }: Link): Promise<boolean> {
  try {
    requireLinkable(installationIn(await ask(source, 'linkable')), next);
    return true;
  } catch (error) {
    await fallBackIfUnfit(work, idle, next, error);
    return false;
  }
}

/** `idle` is a container of the new version without a server. Returns whether its data folder has the data now. */
export async function runLink(work: Work, idle: Server, { former, next }: Link, clone: string): Promise<boolean> {
  try {
    await ask(idle, 'link', [next.data, next.programs, former.programs, clone]);
    return true;
  } catch (error) {
    if (!(error instanceof ToolFailure && error.code === scriptExits.failed)) adviseDump(idle, error);
    await fallBackIfUnfit(work, idle, next, error);
    return false;
  }
}

/** Adds what pg_upgrade leaves out. */
export async function completeLink({ report }: Work, source: Server, target: Server): Promise<void> {
  const warnings = await ask(target, 'refresh').catch((error: unknown) => adviseDump(target, error));
  for (const line of warnings.match(/.+/g) ?? []) report.warn(line);
  // A dump ends with the same settings, so it would fail too.
  await ask(target, 'import', [], outputOf(source, 'settings'));
}
