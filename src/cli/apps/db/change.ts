// What an upgrade and its reversal have in common: a release in which only the database differs.

import { keptImagesOf } from '../../../apps/changes/contents.ts';
import type { Database } from '../../../apps/databases/of-release.ts';
import { withDatabaseOf } from '../../../apps/databases/upgrade.ts';
import { buildRelease } from '../../../apps/deployment/build/build-release.ts';
import { volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { openProject } from '../../../apps/deployment/read/open-project.ts';
import { send, signerOf } from '../../../apps/deployment/send/send.ts';
import type { Session, Workspace } from '../../../apps/deployment/session.ts';
import { openStagedProject } from '../../../apps/deployment/stage.ts';
import { rollOut } from '../../../apps/deployment/start/follow.ts';
import type { Release } from '../../../apps/model/release.ts';
import { stageOf } from '../../../apps/model/stages.ts';
import type { ComposeOptions } from '../../../apps/project/compose/options.ts';
import type { PackedImage } from '../../../apps/project/image/pack.ts';
import { packRelease } from '../../../apps/project/image/pack-release.ts';
import { Settings } from '../../../apps/project/settings.ts';
import type { VolumeView } from '../../../apps/storage/model/view.ts';
import type { Session as RemoteSession } from '../../remote/session.ts';
import type { ReleaseOptions } from '../deploy/session.ts';
import { remove } from '../volume/naming.ts';
import { databaseIn, type Selected } from './select.ts';

export interface UpgradeOptions extends ReleaseOptions, Pick<ComposeOptions, 'file' | 'envFile' | 'profile'> {
  readonly yes: boolean;
  readonly undo: boolean;
}

/** Where the other version of the database comes from. */
export interface Source {
  readonly release: Release;
  /** Those that the cluster may lack. */
  readonly images: readonly PackedImage[];
}

export interface Change {
  readonly session: Session;
  readonly from: Selected;
  readonly to: Database;
  readonly release: Release;
  /** That of the release. */
  readonly id: string;
  send(): Promise<void>;
}

/** For the scheduler and the hosts to confirm a change of volumes. */
export const volumeDeadlineMs = 300_000;

export async function builtSource(
  workspace: Workspace,
  { app, name }: Database,
  options: UpgradeOptions,
): Promise<Source> {
  const { file, envFile, profile } = options;
  const selection = { ...(file && { file }), ...(envFile && { envFile }), ...(profile && { profile }) };
  const stage = stageOf(app);
  const opened = await (stage === null
    ? openProject(workspace, app, selection)
    : openStagedProject(workspace, stage.app, selection, stage.stage));
  if (opened.project.name !== (stage?.app ?? app))
    opened.session.report.warn(
      `The settings of ${app}/${name} come from this folder, whose project is named ${opened.project.name}.`,
    );
  const { release, built } = await buildRelease(opened.session, {
    ...opened,
    settings: new Settings(),
    source: { builder: 'vagga', force: false, verbose: false },
    isPlan: false,
    upgraded: name,
  });
  return { release, images: built.images };
}

export function changeOf(session: Session, from: Selected, source: Source, note: (to: Database) => string): Change {
  if (!Object.hasOwn(source.release.processes, from.name))
    throw new Error(
      `the project in this folder has no database "${from.name}"; run this command in that of ${from.app}`,
    );
  const to = databaseIn(source.release, from.name);
  const release = {
    ...withDatabaseOf(from.release, source.release, from.name),
    by: session.cluster.user,
    note: note(to),
  };
  const packed = packRelease(release);
  const images = source.images.filter(({ id }) => keptImagesOf(release).includes(id));
  return {
    session,
    from,
    to,
    release,
    id: packed.id,
    send: async () => send(session, await signerOf(session), packed, images),
  };
}

/** Returns the exit code. With `token`, it ends that stop. */
export function switchTo({ session, from, to, id }: Change, token?: string): Promise<number> {
  const { app, cluster, report } = session;
  const action = { action: 'switch', release: id, from: from.view.release ?? 0, ...(token && { token }) } as const;
  return rollOut({ client: cluster, app, action, report, wait: true, stepMs: to.process.update.readyWithinMs });
}

/** For the functions of `stellwerk volumes`. Their text would not fit between the steps. */
export function quietSession({ app, cluster }: Session): RemoteSession {
  const own = async (): Promise<string> => app;
  return { cluster, ownApp: own, appOr: own, appOrAll: own, print() {} };
}

/** The volumes of `own` that `other` lacks, as far as they exist. */
export async function volumesOnlyOf(
  { app, cluster }: Session,
  own: Database,
  other: Database,
): Promise<readonly VolumeView[]> {
  const { volumes } = await volumesOn(cluster, app);
  return volumes.filter(({ name }) => own.process.volumes.includes(name) && !other.process.volumes.includes(name));
}

export function removeVolume(session: Session, { name }: VolumeView): Promise<number> {
  return remove(quietSession(session), name, { ...session.options, yes: true, deadline: volumeDeadlineMs });
}

/** Removes a volume that is no longer used if that can be undone, and says what has become of it. */
export async function retire(session: Session, volume: VolumeView): Promise<string> {
  const title = `${volume.app}/${volume.name}`;
  const stays = `The volume ${title} stays until you run:  stellwerk volumes remove ${title}`;
  if (volume.obstacle !== null) return stays;
  return removeVolume(session, volume).then(
    () => `The volume ${title} is kept for a week.`,
    ({ message }: Error) => `${message}\n${stays}`,
  );
}
