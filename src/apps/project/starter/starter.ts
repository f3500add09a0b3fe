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
 * How an app that needs PostgreSQL gets it: from a derived entry of `databases`, from the user's process `db`, from the
 * secret DATABASE_URL, or from the user's own key `databases`.
 */
export type DatabaseForm = 'key' | 'process' | 'secret' | 'own';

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

const elsewhere = `To use another database, remove db from the ${manifestFile} that "stellwerk init" writes`;
const databaseNotes: Readonly<Record<DatabaseForm, string | false>> = {
  key: `PostgreSQL runs as the database db, and the app gets DATABASE_URL. ${elsewhere}, and set that variable as a secret.`,
  secret: 'The app uses the database that the secret DATABASE_URL names.',
  process: false,
  own: false,
};

function manifestValues(
  recipe: Recipe,
  procfile: Procfile,
  database: DatabaseForm | null,
  { paths = ['/'] }: Wishes,
): ManifestValues {
  const { check, volumes = {} } = recipe;
  const { program, fallback } = recipe.site ?? {};
  if (program === 'none')
    return {
      static: Object.fromEntries(paths.map((path) => [path, siteFolder])),
      ...(fallback !== undefined && { fallback: posix.join(paths[0] ?? '/', fallback) }),
      processes: {},
    };
  const prepare = procfile.release ?? recipe.prepare;
  const secrets = [...(recipe.secrets ?? []), ...(database === 'secret' ? ['DATABASE_URL'] : [])];
  const shared = {
    ...(recipe.init && { init: true }),
    ...(recipe.readyWithin !== undefined && { update: { 'ready-within': recipe.readyWithin } }),
    ...(Object.keys(volumes).length > 0 && { volumes }),
    ...(database === 'process' && { after: ['db'] }),
  };
  // The command of `web` is the CMD of the Dockerfile.
  const web = { ...(check !== undefined && { check }), ...shared };
  const others = [...procfile.processes].filter(([name]) => name !== 'web');
  const processes = {
    ...((others.length === 0 || procfile.processes.has('web')) && { web }),
    ...Object.fromEntries(others.map(([name, run]) => [name, { run, ...shared }])),
    // It makes `after` valid. The user's process replaces it.
    ...(database === 'process' && { db: { image: 'postgres' } }),
  };
  return {
    ...(secrets.length > 0 && { secrets }),
    ...(database === 'key' && { databases: { db: 'postgres:17' } }),
    ...(prepare !== undefined && { prepare }),
    ...(recipe.static && { static: recipe.static }),
    ...(others.length > 0 || database === 'process' ? { processes } : web),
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
