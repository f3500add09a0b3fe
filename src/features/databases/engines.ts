// Tells the engine and the version of a database from its image.
import type { DatabaseFacts, ReleaseProcess } from '../../apps/model/release.ts';
import type { Engine } from './engine.ts';
import { mariadb, mysql } from './mysql.ts';
import { postgres } from './postgres.ts';
import { redis, valkey } from './redis.ts';

export const engines: readonly Engine[] = [postgres, mariadb, mysql, valkey, redis];

export function engineNamed(name: string | undefined): Engine | undefined {
  return engines.find((engine) => engine.name === name);
}

/** `text` is a tag, or the value of a variable such as `1:11.4.5+maria~ubu2404`. */
export function versionIn({ versionParts }: Engine, text: string): string | undefined {
  // The tags of extensions begin with their own version, as in 0.8.0-pg17.
  const found = /(?:^|-)pg(\d+)/.exec(text) ?? /^(?:\d:)?(\d+(?:\.\d+)?)/.exec(text);
  return found?.[1]?.split('.').slice(0, versionParts).join('.');
}

/** Null: it is no known database. */
export function factsOfImage(image: string): DatabaseFacts | null {
  const [name = '', tag = ''] = (image.replace(/@.*/, '').split('/').at(-1) ?? '').split(':');
  const engine = engines.find(({ images }) => images.test(name));
  if (engine === undefined) return null;
  const hasOwnVersions = /^(?:pgvect|timescaledb|paradedb)/.test(name) && !/pg\d/.test(tag);
  const version = hasOwnVersions ? undefined : versionIn(engine, tag);
  return { engine: engine.name, ...(version !== undefined && { version }) };
}

/** People also use the image of a server for these programs, and may give them its volume. */
const tools =
  /^(?:psql|pg_(?!ctl)\w+|mysql|mariadb|(?:mysql|maria|mariadb-)(?:dump|admin|backup)|(?:redis|valkey)-(?:cli|sentinel))$/;
const utilities = new Set(
  ': [ cat cd cp cron crond date done echo export fi find gzip ls mkdir mv rm set sleep tail tar true'.split(' '),
);

function callsOnlyTools(line: string): boolean {
  const lead = /^\s*(?:(?:\S*sh\s+-\w*c|exec|while|until|do|if|then|else|!|\w+=\S*)\s+)*(?:\S*\/)?/;
  const programs = line.split(/[;|\n]|(?<!>)&/).map((command) => command.replace(lead, '').split(/\s/)[0] ?? '');
  return programs.every((name) => name === '' || tools.test(name) || utilities.has(name));
}

function calls(line: string, programs: readonly string[]): boolean {
  const start = String.raw`(?:^|[;&|\n]|\s-c\s|\bexec\s|\b(?:gosu|su-exec)\s+\S+\s|entrypoint\S*\s)\s*(?:\S*/)?`;
  return new RegExp(`${start}(?:${programs.join('|')})(?:\\s|$)`).test(line);
}

/**
 * `line` replaces the command of the image. The same images also run clients, as in `pg_dump -U postgres`. A script does not
 * tell what it starts, so it counts as the server if one of `mountPoints` has the data.
 */
export function startsServer(engine: Engine, line: string, mountPoints: readonly string[] = []): boolean {
  if (/^(?:\S*entrypoint\S*\s*)?(?:$|-|\S+\.conf\b)|entrypoint\S*\s+-/.test(line) || calls(line, engine.programs))
    return true;
  const dataPaths = ['0', `${Number.MAX_SAFE_INTEGER}`].map((version) => engine.dataPath(version));
  return mountPoints.some((point) => dataPaths.includes(point)) && !callsOnlyTools(line);
}

export function factsOf(process: ReleaseProcess | undefined): DatabaseFacts | null {
  if (process === undefined || process.once || process.volumes.length === 0) return null;
  const { database } = process;
  return database && engineNamed(database.engine) ? database : null;
}

/** False for a process that is defined by hand. */
export function isEntry(facts: DatabaseFacts | undefined): boolean {
  return facts?.password !== undefined;
}

export function titleOf({ engine, version }: DatabaseFacts): string {
  return `${engineNamed(engine)?.title ?? engine} ${version ?? ''}`.trimEnd();
}

/** Identifies the programs and libraries of a server. */
export function serverImageOf({ pulled, plainImage, image }: ReleaseProcess): string {
  return pulled ?? plainImage ?? image;
}
