// Finds the databases of an app, and the one that the user means.
import { type Database, databasesOf } from '../../../apps/databases/of-release.ts';
import { keptRelease, releaseIn } from '../../../apps/deployment/cluster/kept-release.ts';
import { appNamed, appsView } from '../../../apps/deployment/cluster/requests.ts';
import type { AppView } from '../../../apps/model/api.ts';
import type { Release } from '../../../apps/model/release.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { UsageError } from '../../../client/exits.ts';
import { suggestion } from '../../../config/suggest.ts';
import type { Session } from '../../remote/session.ts';

export interface Selected extends Database {
  readonly view: AppView;
  /** The one that serves. */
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
  cluster: Pick<Cluster, 'get'>,
  app: string,
  name: string | undefined,
): Promise<Selected> {
  const view = appNamed(await appsView(cluster, app), app);
  const release = await keptRelease(cluster, app, releaseIn(view).number);
  return { ...databaseIn(release, name), view, release };
}

/** `word` is APP/NAME or APP. In a project folder, it may be NAME or absent, and a process comes before an app. */
export async function select(session: Session, word: string | undefined): Promise<Selected> {
  const [first, second, more] = word?.split('/') ?? [];
  if (more !== undefined || first === '' || second === '')
    throw new UsageError(`${word}: expected APP/DATABASE, such as shop/db`);
  const own = first !== undefined && second === undefined ? await session.ownApp() : null;
  if (own !== null) {
    const view = await appsView(session.cluster, own);
    const isProcess = appNamed(view, own).processes.some(({ name }) => name === first);
    if (isProcess || !view.names?.includes(first ?? '')) return selectIn(session.cluster, own, first);
  }
  return selectIn(session.cluster, await session.appOr(first), second);
}

/** The arguments [DATABASE] [FILE]. A single word is the file if it has a dot, which no name has. */
export function databaseAndFile(
  first: string | undefined,
  second: string | undefined,
): readonly [string | undefined, string] {
  return second === undefined && /\.|^-$|^\//.test(first ?? '') ? [undefined, first ?? '-'] : [first, second ?? '-'];
}

/** The arguments [DATABASE] [-- ARGUMENT...]. Commander drops the `--` from `words`, so `argv` tells where it was. */
export function databaseAndWords(
  words: readonly string[],
  argv: readonly string[],
): readonly [string | undefined, ...string[]] {
  const following = argv.includes('--') ? argv.length - argv.indexOf('--') - 1 : 0;
  return words.length > following ? [words[0], ...words.slice(1)] : [undefined, ...words];
}

/** An RDB file has all numbered databases of a server, so a load would replace more than the user has named. */
export function requireSeparable({ engine, title }: Database, database: string | undefined): void {
  if (database !== undefined && engine.family === 'redis')
    throw new UsageError(`a dump of ${engine.title} covers all numbered databases of ${title}; omit --database`);
}

/** `database` is the value of --database. */
export function partTitle({ title }: Database, database: string | undefined): string {
  return database === undefined ? title : `${title} (${database})`;
}
