// Tells the engine and the version of a database from its image.
import type { DatabaseFacts, ReleaseProcess } from '../model/release.ts';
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

/** `line` replaces the command of the image. The same images also run clients, as in `pg_dump -U postgres`. */
export function startsServer({ programs }: Engine, line: string): boolean {
  const start = String.raw`(?:^|[;&|\n]|\s-c\s|\bexec\s|entrypoint\S*\s)\s*(?:\S*/)?`;
  return (
    /^(?:\S*entrypoint\S*\s*)?(?:$|-|\S+\.conf\b)/.test(line) ||
    new RegExp(`${start}(?:${programs.join('|')})(?:\\s|$)`).test(line)
  );
}

/** A release of version 0.3.0 tells only the name of the image. */
export function factsOf(process: ReleaseProcess | undefined): DatabaseFacts | null {
  if (process === undefined || process.once || process.volumes.length === 0) return null;
  const facts = process.database ?? factsOfImage(process.pulled ?? '');
  return engineNamed(facts?.engine) ? facts : null;
}

export function titleOf({ engine, version }: DatabaseFacts): string {
  return `${engineNamed(engine)?.title ?? engine} ${version ?? ''}`.trimEnd();
}
