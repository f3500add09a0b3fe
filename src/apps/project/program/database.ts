// Recognises the processes that run a database server, also if the project defines them by hand.
import { engineNamed, engines, factsOfImage, startsServer, versionIn } from '../../../features/databases/engines.ts';
import { postgres } from '../../../features/databases/postgres.ts';
import type { DatabaseFacts, ReleaseProcess } from '../../model/release.ts';
import type { ProgramDraft } from './input.ts';
import { postgresSetupOf } from './postgres-setup.ts';

/** This image converts the files of older versions by itself. */
const upgradesItself = /pgautoupgrade/;

function recognised({ declared: { keys }, source }: ProgramDraft): DatabaseFacts | null {
  const named = factsOfImage(keys.image ?? '');
  // The image of an app may set such a variable for its client.
  const engine =
    engineNamed(named?.engine) ??
    engines.find(({ versionVariable, port }) => source.environ?.has(versionVariable) && source.exposed?.includes(port));
  if (engine === undefined) return null;
  const { run, args } = keys;
  const words = [...(!run ? [] : run.kind === 'words' ? run.words : [run.script]), ...(args ?? [])];
  if (!startsServer(engine, words.join(' '), [...(keys.volumes?.keys() ?? [])])) return { engine: 'none' };
  const version = versionIn(engine, source.environ?.get(engine.versionVariable) ?? '') ?? named?.version;
  return { engine: engine.name, ...(version !== undefined && !upgradesItself.test(keys.image ?? '') && { version }) };
}

/** The port of a PostgreSQL that is told to leave its usual one. The `db` commands and the hosts must know it. */
export function movedPortOf(input: ProgramDraft): number | null {
  const { declared, serving } = input;
  if (!declared.keys.volumes?.size || recognised(input)?.engine !== postgres.name) return null;
  const text = postgresSetupOf(input).settings.get('port');
  // This machine may lack the value of a variable.
  const port = text === undefined || /^\d+$/.test(text) ? Number(text) : serving?.processes[declared.name]?.port;
  return typeof port === 'number' && port > 0 && port <= 65_535 && port !== postgres.port ? port : null;
}

export function databaseOf(input: ProgramDraft): Pick<ReleaseProcess, 'database'> {
  const { declared, source, project } = input;
  const { keys, database } = declared;
  if (database === undefined) {
    const found = keys.volumes?.size && !keys.once ? recognised(input) : null;
    if (engineNamed(found?.engine)) warnOfSecrets(input);
    return found === null ? {} : { database: found };
  }
  const engine = engineNamed(database.engine);
  const actual = engine && versionIn(engine, source.environ?.get(engine.versionVariable) ?? '');
  if (actual !== undefined && !`${actual}.`.startsWith(`${database.version}.`))
    throw project.manifest.errorAt(
      declared.pathOf('engine'),
      `${source.title} has version ${actual}, not ${database.version}`,
    );
  return { database };
}

const ofServers = /^(?:POSTGRES_|PG|MYSQL_|MARIADB_|REDIS|VALKEY)/;

/** Taking them away could break a script in its image. */
function warnOfSecrets({ declared: { name, keys }, project, secretNames = [], warn }: ProgramDraft): void {
  const foreign = secretNames.filter((each) => !ofServers.test(each));
  if (keys.secrets || foreign.length === 0 || project.compose || project.manifest.keys.secrets) return;
  const own = secretNames.filter((each) => ofServers.test(each));
  warn(
    `${name} gets all secrets of the app, and restarts for each change of one, such as ${foreign[0]}. To limit them, add to it:  secrets: [${own.join(', ')}]`,
  );
}
