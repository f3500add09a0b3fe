// Finds a database in the release that serves.

import { keptRelease, releaseIn } from '../../../apps/deployment/cluster/kept-release.ts';
import { appNamed, appsView, type Reader } from '../../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../apps/model/api.ts';
import type { Release } from '../../../apps/model/release.ts';
import { UsageError } from '../../../client/exits.ts';
import { suggestion } from '../../../config/suggest.ts';
import { type Database, databasesOf } from '../of-release.ts';

export interface Selected extends Database {
  readonly view: AppView;
  /** By default, the one that serves. */
  readonly release: Release;
}

/** Without a name, the only one. A cache does not count beside an SQL database. */
export function databaseIn(release: Release, name: string | undefined): Database {
  const all = databasesOf(release);
  const withSql = all.filter(({ engine }) => engine.family !== 'redis');
  const [found, other] =
    name !== undefined ? all.filter((each) => each.name === name) : withSql.length > 0 ? withSql : all;
  if (found !== undefined && other === undefined) return found;
  if (found !== undefined) throw new UsageError(`name one of ${all.map(({ title }) => title).join(', ')}`);
  if (name !== undefined && Object.hasOwn(release.processes, name))
    throw new Error(
      `${release.app}/${name} is not a known database with a volume. To run a program in it:  stellwerk exec ${release.app}/${name} PROGRAM`,
    );
  if (name === undefined || all.length === 0)
    throw new Error(
      `${release.app} has no database. Add one to stellwerk.yaml, and deploy:  databases: {db: postgres:17}`,
    );
  throw new Error(
    `${release.app} has no database "${name}"${suggestion(
      name,
      all.map((each) => each.name),
    )}`,
  );
}

export async function selectIn(
  cluster: Reader,
  app: string,
  name: string | undefined,
  numberIn = (view: AppView): number => releaseIn(view).number,
): Promise<Selected> {
  const view = appNamed(await appsView(cluster, app), app);
  const release = await keptRelease(cluster, app, numberIn(view));
  return { ...databaseIn(release, name), view, release };
}

/** After a failed first deployment, the files belong to the newest release. */
export function repairedRelease(view: AppView): number {
  return releaseIn(view, view.release ?? view.releases[0]?.number).number;
}

/** `database` is the value of --database. */
export function partTitle({ title }: Pick<Database, 'title'>, database: string | undefined): string {
  return database === undefined ? title : `${title} (${database})`;
}
