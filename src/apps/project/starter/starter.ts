// Derives a Dockerfile, its .dockerignore and a stellwerk.yaml from the source code of a project.

import { posix } from 'node:path';
import { developmentServerIn } from '../development-servers.ts';
import { manifestFile } from '../manifest/manifest.ts';
import type { ManifestValues } from '../manifest/read.ts';
import { siteFolder } from '../private-files.ts';
import { assetNote } from './asset-note.ts';
import { baseNote } from './base-note.ts';
import { withBuildVariables } from './build-variables.ts';
import { developmentNotes } from './development-notes.ts';
import { existing, type Files } from './files.ts';
import type { ChosenRecipe } from './languages.ts';
import { chooseRecipe } from './languages.ts';
import { manifestText } from './manifest-text.ts';
import { type Procfile, procfileOf } from './procfile.ts';
import { commandIn, type Lines, postgresNote, present, type Recipe } from './recipe.ts';
import { withServer } from './site.ts';
import type { Wishes } from './wishes.ts';

export interface Starter {
  /** Such as "Django with uv". */
  readonly title: string;
  /** The file that shows the language. */
  readonly file: string;
  /** The folder that is built, relative to the project. */
  readonly context: string;
  /** What the image starts. Null for a site. */
  readonly command: string | null;
  readonly isSite: boolean;
  /** Its programs need an init. */
  readonly init: boolean;
  readonly dockerfile: string;
  /** The project's own .dockerignore, which also applies. */
  readonly ownIgnore: string;
  /** The text of .dockerignore. */
  readonly ignore: string;
  /** The text of stellwerk.yaml. It may be empty. */
  readonly manifest: string;
  /** Sentences for the user. */
  readonly notes: readonly string[];
  readonly doubts: readonly string[];
}

/**
 * How an app that needs PostgreSQL gets it: from the key `databases`, as the process that version 0.3.0 has derived, from
 * the secret DATABASE_URL, or from the user's own key `databases`.
 */
export type DatabaseForm = 'key' | 'process' | 'secret' | 'own';

export interface DatabaseState {
  /** The process `db` of the serving release is an entry of `databases`. */
  readonly hasEntry: boolean;
  readonly secretNames: readonly string[];
  /** All hosts know the key `databases`. */
  readonly isSupported: boolean;
}

/** An app keeps the database that version 0.3.0 has derived for it. That one needs the secret POSTGRES_PASSWORD. */
export function databaseFormFor({ hasEntry, secretNames, isSupported }: DatabaseState): DatabaseForm {
  // Only an explicit change of the project takes a database away.
  if (hasEntry) return 'key';
  if (secretNames.includes('POSTGRES_PASSWORD') || !isSupported) return 'process';
  return secretNames.includes('DATABASE_URL') ? 'secret' : 'key';
}

/** Null if the language is unknown, or if nothing shows how to start the app. Throws a ManifestError. */
export function starterFor(files: Files, form: DatabaseForm = 'key', wishes: Wishes = {}): Starter | null {
  const chosen = chooseRecipe(files, wishes);
  return chosen && starterOf(files, chosen, form, wishes);
}

export function starterOf(files: Files, chosen: ChosenRecipe, form: DatabaseForm, wishes: Wishes): Starter {
  const { file } = chosen;
  const recipe = withServer(chosen.recipe, wishes.needsServer === true);
  const database = recipe.postgres ? form : null;
  const context = recipe.context ?? '.';
  const ownRules = files.text(posix.join(context, '.dockerignore'));
  return {
    title: recipe.title,
    file,
    context,
    command: recipe.site ? null : commandIn(present(recipe.dockerfile)),
    isSite: recipe.site !== undefined,
    init: recipe.init === true,
    dockerfile: textOf(withBuildVariables(present(recipe.dockerfile), wishes.args ?? [], wishes.secrets ?? [])),
    ignore: textOf([...neverCopied, ...(recipe.site ? ['**/.env*.local'] : envFiles), ...recipe.ignore]),
    ownIgnore: ownRules && textOf([ownRules, ...namedInputs(present(recipe.dockerfile)).map((path) => `!${path}`)]),
    manifest: manifestText(manifestValues(recipe, procfileOf(files), database, wishes)),
    doubts: wishes.run ? [] : present(recipe.doubts ?? []),
    notes: present([
      ...(recipe.notes ?? []).filter((note) => note !== postgresNote || !wishes.hasDatabase),
      ...runNotes(recipe, wishes),
      database !== null && databaseNotes[database],
      recipe.site !== undefined && baseNote(files, wishes.paths ?? ['/']),
      ...generalNotes(files, recipe),
    ]),
  };
}

/** The project's own rules were not written for this Dockerfile, and must not hide a file that it names. */
function namedInputs(dockerfile: readonly string[]): readonly string[] {
  return dockerfile
    .filter((line) => /^COPY (?!--from|<<)/.test(line))
    .flatMap((line) => line.split(' ').slice(1, -1))
    .filter((word) => word !== '.' && !word.startsWith('--') && /\.|(?:file|patches|prisma)$/.test(word));
}

/** A recipe sees the key `run` only if it has no command without it. */
function runNotes({ notes = [] }: Recipe, { run }: Wishes): Lines {
  const server = run && developmentServerIn(run.line);
  if (!run || !server || present(notes).some((note) => note.includes(server))) return [];
  return developmentNotes({ processes: new Map([[run.process, run.line]]), release: undefined }, undefined);
}

const neverCopied = ['.git', '.vagga', '.dockerignore', 'Dockerfile', manifestFile];
/** The build of a site may read these, because only its output is published. */
const envFiles = ['**/.env', '**/.env.*', '**/.envrc'];

function textOf(lines: Lines): string {
  return `${present(lines).join('\n')}\n`;
}

const databaseSecrets = {
  key: [],
  own: [],
  secret: ['DATABASE_URL'],
  process: ['POSTGRES_PASSWORD', 'DATABASE_URL'],
} as const;
const elsewhere = `To use another database, remove db from the ${manifestFile} that "stellwerk init" writes`;
const databaseNotes: Readonly<Record<DatabaseForm, string | false>> = {
  key: `PostgreSQL runs as the database db, and the app gets DATABASE_URL. ${elsewhere}, and set that variable as a secret.`,
  process:
    'PostgreSQL runs as the process db. Set the secret POSTGRES_PASSWORD to a new password, and DATABASE_URL to ' +
    'postgres://postgres:PASSWORD@db/postgres.',
  secret: 'The app uses the database that the secret DATABASE_URL names.',
  own: false,
};

function manifestValues(
  recipe: Recipe,
  procfile: Procfile,
  database: DatabaseForm | null,
  { paths = ['/'] }: Wishes,
): ManifestValues {
  const { check, volumes = {} } = recipe;
  const postgres = database === 'process';
  const { program, fallback } = recipe.site ?? {};
  if (program === 'none')
    return {
      static: Object.fromEntries(paths.map((path) => [path, siteFolder])),
      ...(fallback !== undefined && { fallback: posix.join(paths[0] ?? '/', fallback) }),
      processes: {},
    };
  const prepare = procfile.release ?? recipe.prepare;
  const secrets = [...(recipe.secrets ?? []), ...(database ? databaseSecrets[database] : [])];
  const shared = {
    ...(recipe.init && { init: true }),
    ...(recipe.readyWithin !== undefined && { update: { 'ready-within': recipe.readyWithin } }),
    ...(Object.keys(volumes).length > 0 && { volumes }),
    ...(postgres && { after: ['db'] }),
  };
  // The command of `web` is the CMD of the Dockerfile.
  const web = { ...(check !== undefined && { check }), ...shared };
  const others = [...procfile.processes].filter(([name]) => name !== 'web');
  const processes = {
    ...((others.length === 0 || procfile.processes.has('web')) && { web }),
    ...Object.fromEntries(others.map(([name, run]) => [name, { run, ...shared }])),
    ...(postgres && { db: { image: 'postgres:17', volumes: { '/var/lib/postgresql/data': 'database' } } }),
  };
  return {
    ...(secrets.length > 0 && { secrets }),
    ...(database === 'key' && { databases: { db: 'postgres:17' } }),
    ...(prepare !== undefined && { prepare }),
    ...(recipe.static && { static: recipe.static }),
    ...(others.length > 0 || postgres ? { processes } : web),
  };
}

function generalNotes(files: Files, recipe: Recipe): Lines {
  const envFile = recipe.site ? undefined : envFilesIn(files).find((path) => !isOnlyForBuild(files.text(path)));
  return [assetNote(files, recipe), envFile !== undefined && envNote(envFile)];
}

export function envFilesIn(files: Files): readonly string[] {
  return existing(files, ['.env.production', '.env', '.env.local']);
}

export function envNote(file: string): string {
  return `${file} is not copied into the image. Set the values for the cluster with "stellwerk secrets set".`;
}

/** Next.js reads these variables during the build, which gets no secrets. They have a note of their own. */
function isOnlyForBuild(envText: string): boolean {
  const assignments = envText.split('\n').filter((line) => /^\s*[^#\s].*=/.test(line));
  return assignments.length > 0 && assignments.every((line) => line.startsWith('NEXT_PUBLIC_'));
}
