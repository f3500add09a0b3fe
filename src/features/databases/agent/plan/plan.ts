// Makes the release in which only the database differs.

import { send, signerOf } from '../../../../apps/deployment/send/send.ts';
import type { Session } from '../../../../apps/deployment/session.ts';
import { keptImagesOf } from '../../../../apps/model/contents.ts';
import { derivedRelease, type Release } from '../../../../apps/model/release.ts';
import type { PackedImage } from '../../../../apps/project/image/pack.ts';
import { packRelease } from '../../../../apps/project/image/pack-release.ts';
import { type Database, portOf } from '../../of-release.ts';
import { type Switch, switchMarks, withDatabaseOf } from '../../upgrade.ts';
import type { Change, Side } from '../change.ts';
import { databaseIn, type Selected } from '../select.ts';

/** Where the other version of the database comes from. */
export interface Source {
  readonly release: Release;
  /** Those that the cluster may lack. */
  readonly images: readonly PackedImage[];
}

export interface Plan {
  readonly session: Session;
  readonly from: Selected;
  readonly to: Database;
  readonly release: Release;
  /** Uploads the release. */
  send(): Promise<Change>;
}

export function planOf(session: Session, from: Selected, source: Source, code: Switch): Plan {
  if (!Object.hasOwn(source.release.processes, from.name))
    throw new Error(
      `the project in this folder has no database "${from.name}"; run this command in that of ${from.app}`,
    );
  const to = databaseIn(source.release, from.name);
  const combined = withDatabaseOf(from.release, source.release, from.name);
  const release = derivedRelease(combined, session.cluster.user, ...switchMarks(code, to));
  const packed = packRelease(release);
  const images = source.images.filter(({ id }) => keptImagesOf(release).includes(id));
  return {
    session,
    from,
    to,
    release,
    async send() {
      await send(session, await signerOf(session), packed, images);
      const { app, name, view } = from;
      const releases = { serving: view.release ?? 0, release: packed.id };
      return { app, name, ...releases, from: sideOf(from), to: sideOf(to), earlierMs: session.report.totalMs };
    },
  };
}

function sideOf(database: Database): Side {
  const [{ engine, version }, { volumes, update }] = [database.facts, database.process];
  return { engine, ...(version && { version }), volumes, port: portOf(database), readyWithinMs: update.readyWithinMs };
}
