// Reads how a process starts PostgreSQL: from its variables, from the file in `config_file`, and from its command.
import { posix } from 'node:path';
import type { ProgramInput } from './input.ts';

export interface PostgresSetup {
  /** By the names that the server gives them. */
  readonly settings: ReadonlyMap<string, string>;
  /** It copies its files from another server. */
  readonly isReplica: boolean;
  /** `pg_wal` is a link to a folder elsewhere. */
  readonly hasLogElsewhere: boolean;
}

type Input = Pick<ProgramInput, 'declared' | 'source' | 'tree'>;

const ofVariables = { PGDATA: 'data_directory', PGPORT: 'port' } as const;
const ofLetters = { D: 'data_directory', p: 'port' } as const;

function pairsIn(text: string, pattern: RegExp): readonly (readonly [string, string])[] {
  return [...text.matchAll(pattern)].map(([, name = '', value = '']) => [
    name.toLowerCase().replaceAll('-', '_'),
    value,
  ]);
}

function lineOf({ declared: { keys, sealed }, source }: Input): string {
  const run = keys.run ?? (keys.args ? undefined : source.run);
  const words = [...(!run ? [] : run.kind === 'words' ? run.words : [run.script]), ...(keys.args ?? [])];
  return words.map((word) => sealed?.words.get(word) ?? word).join(' ');
}

function optionsIn(line: string): ReadonlyMap<string, string> {
  // In a script, the earlier commands have options with the same letters.
  const own = line.replace(/^.*(?:^|[\s/])postgres(?=\s+-)/s, '').replace(/[;&|\n].*/s, '');
  const isServer = /^(?:\S*entrypoint\S*)?\s*-/.test(own);
  const short = Object.entries(isServer ? ofLetters : {}).flatMap(([letter, name]) => {
    const value = new RegExp(String.raw`(?:^|\s)-${letter}\s*['"]?([^\s'"]+)`).exec(own)?.[1];
    return value === undefined ? [] : [[name, value] as const];
  });
  return new Map([
    ...short,
    ...(isServer && /(?:^|\s)-F(?:\s|$)/.test(own) ? [['fsync', 'off'] as const] : []),
    ...pairsIn(line, /(?:^|\s)(?:-c\s*|--)['"]?([\w-]+)=['"]?([^\s'"]*)/g),
  ]);
}

export function postgresSetupOf(input: Input): PostgresSetup {
  const { declared, source, tree } = input;
  const { keys, sealed } = declared;
  const variable = (name: string): string | undefined =>
    sealed?.environ.get(name)?.value ?? keys.environ?.get(name) ?? source.environ?.get(name);
  const line = lineOf(input);
  const options = optionsIn(line);
  const path = options.get('config_file');
  const file = path && (sealed?.files.get(path) ?? tree.read(posix.resolve('/', path)));
  const settings = new Map([
    ...Object.entries(ofVariables).flatMap(([name, setting]) => {
      const value = variable(name);
      return value ? [[setting, value] as const] : [];
    }),
    ...pairsIn(Buffer.from(file || '').toString(), /^[ \t]*(\w+)[ \t=]+'?([^\s'#]*)/gm).filter(([, value]) => value),
    ...options,
  ]);
  return {
    settings,
    isReplica: settings.has('primary_conninfo') || /pg_basebackup|standby\.signal/.test(line),
    hasLogElsewhere:
      Boolean(variable('POSTGRES_INITDB_WALDIR')) ||
      /(?:^|\s)(?:--waldir|-X)/.test(variable('POSTGRES_INITDB_ARGS') ?? ''),
  };
}
