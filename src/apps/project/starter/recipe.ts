// What the file of a language decides, and the Dockerfile lines that several languages share.
import type { Files } from './files.ts';
import type { Procfile } from './procfile.ts';

/** `false` and `undefined` stand for lines that do not apply. */
export type Lines = readonly (string | false | undefined)[];

export interface Recipe {
  readonly title: string;
  readonly dockerfile: Lines;
  /** In addition to the patterns that all languages have. */
  readonly ignore: Lines;
  readonly notes?: Lines;
  /** The `release` line of a Procfile replaces it. */
  readonly prepare?: string | undefined;
  readonly check?: string | undefined;
  readonly secrets?: readonly string[];
  /** Names by mount point. All processes of the project get them. */
  readonly volumes?: Readonly<Record<string, string>>;
  /** Folders of the image by URL path. */
  readonly static?: Readonly<Record<string, string>>;
  /** The image has only static files. `program: none` also means that the router serves them. */
  readonly site?: { readonly program: 'none' | 'nginx'; readonly fallback?: string };
  /** The app needs PostgreSQL, and reads DATABASE_URL. */
  readonly postgres?: boolean;
}

/** Null: the project is not in this language, or nothing shows how to start it. */
export type Language = (files: Files, procfile: Procfile) => Recipe | null;

export function present(lines: Lines): readonly string[] {
  return lines.filter((line) => typeof line === 'string');
}

/** A shell does not forward the stop signal, so it is avoided or replaced where possible. */
export function cmd(line: string): string {
  const isProgram = /^[\w./-]+(?: |$)/.test(line) && !/[;&|]|^exec /.test(line);
  const isPlain = isProgram && /^[\w ./+:,=@%-]+$/.test(line);
  const words = isPlain ? line.split(/ +/) : ['sh', '-c', isProgram ? `exec ${line}` : line];
  return `CMD [${words.map((word) => JSON.stringify(word)).join(', ')}]`;
}

export function cachedRun(folders: readonly string[], command: string): string {
  return `RUN ${folders.map((folder) => `--mount=type=cache,target=${folder} `).join('')}${command}`;
}

export function aptInstall(packages: Lines): string | false {
  const names = [...new Set(present(packages).flatMap((each) => each.split(' ')))].join(' ');
  return (
    names !== '' &&
    `RUN apt-get update && apt-get install -y --no-install-recommends ${names} \\\n    && rm -rf /var/lib/apt/lists/*`
  );
}

/** Creates the user `app`, who owns /app and the other folders. */
export function addUser(...folders: Lines): string {
  return `RUN useradd --create-home --uid 1000 app && install -d -o app -g app ${present(['/app', ...folders]).join(' ')}`;
}

/** For projects whose data is in a place that only their source code shows. */
export function storageNotes(uses: { sqlite: boolean; uploads: boolean; postgres: boolean }): Lines {
  const kinds = present([uses.sqlite && 'an SQLite database', uses.uploads && 'uploads']).join(' and ');
  return [
    kinds !== '' &&
      `The app seems to store ${kinds}. Each restart discards the files that it has written. ` +
        'Keep them in one folder, and name it in stellwerk.yaml: "volumes: {/data: data}".',
    uses.postgres &&
      'The app has a driver for PostgreSQL. Give it the address of a database as a secret, ' +
        'or add "databases: {db: postgres:17}" to stellwerk.yaml.',
  ];
}
