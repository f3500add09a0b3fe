import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import { loadConfig, readConfig } from '../../config/load.ts';
import { type ConfigProblem, formatProblem } from '../../config/problem.ts';
import { list, optional, record, required } from '../../config/record.ts';
import { integer, matching, type Schema, text } from '../../config/schema.ts';
import { formats } from '../../formats/table.ts';
import { noteInput } from '../base/noted-inputs.ts';
import { VaggaRefusal } from '../base/refusal.ts';
import { byBytes } from '../config/project-file.ts';

/** Stored next to vagga.yaml. */
export const lockName = 'vagga.lock';

/** The locked state of the sources that builds fetch. */
export interface Lock {
  /** By URL. */
  readonly downloads: ReadonlyMap<string, { readonly sha256: string; readonly size: number }>;
  /** By gitKey. */
  readonly git: ReadonlyMap<string, { readonly commit: string }>;
  /** By imageKey; sha256 in hex. */
  readonly images: ReadonlyMap<string, { readonly digest: string }>;
}

export const noLock: Lock = { downloads: new Map(), git: new Map(), images: new Map() };

/** `reference`: `HEAD`, `refs/heads/BRANCH`, or a revision as it is written. */
export function gitKey(url: string, reference: string): string {
  return `${url} ${reference}`;
}
/** An image has a separate entry for each platform that vagga.yaml specifies. */
export function imageKey(image: string, platform: string | null): string {
  return platform === null ? image : `${image} ${platform}`;
}

function hex(digits: number): Schema<string> {
  return matching(new RegExp(`^[0-9a-f]{${digits}}$`), `${digits} hex digits in lower case`);
}
const format = formats['vagga-lock'].number;
const none: readonly never[] = [];

const schema = record('a vagga.lock', {
  format: required(integer({ min: format, max: format }, 'a format of this vagga,')),
  downloads: optional(
    list(
      record('a download', {
        url: required(text),
        sha256: required(hex(64)),
        size: required(integer({ min: 0, max: Number.MAX_SAFE_INTEGER }, 'bytes')),
      }),
    ),
    none,
  ),
  git: optional(
    list(
      record('a git commit', {
        url: required(text),
        reference: required(text),
        commit: required(matching(/^(?:[0-9a-f]{40}|[0-9a-f]{64})$/, 'a commit of 40 or 64 hex digits')),
      }),
    ),
    none,
  ),
  images: optional(
    list(
      record('an image', {
        image: required(text),
        platform: optional(text, ''),
        digest: required(matching(/^sha256:[0-9a-f]{64}$/, 'sha256: and 64 hex digits')),
      }),
    ),
    none,
  ),
});

export type ReadLock =
  | { readonly kind: 'read'; readonly lock: Lock }
  | { readonly kind: 'refused'; readonly problems: readonly ConfigProblem[] };

export function parseLock(file: string, bytes: Uint8Array): ReadLock {
  return asLock(readConfig(file, bytes, schema));
}

function asLock(loaded: ReturnType<typeof readConfig<typeof schema extends Schema<infer T> ? T : never>>): ReadLock {
  if (loaded.kind === 'refused') return { kind: 'refused', problems: loaded.problems };
  const { downloads, git, images } = loaded.value;
  return {
    kind: 'read',
    lock: {
      downloads: new Map(downloads.map(({ url, sha256, size }) => [url, { sha256, size }])),
      git: new Map(git.map(({ url, reference, commit }) => [gitKey(url, reference), { commit }])),
      images: new Map(
        images.map(({ image, platform, digest }) => [
          imageKey(image, platform === '' ? null : platform),
          { digest: digest.slice('sha256:'.length) },
        ]),
      ),
    },
  };
}

/** Returns an empty lock if the project has no lock file. Throws a VaggaRefusal that lists all errors. */
export function loadLock(project: string): Lock {
  const file = join(project, lockName);
  noteInput('file', file);
  if (!existsSync(file)) return noLock;
  const read = asLock(loadConfig(file, schema));
  if (read.kind === 'read') return read.lock;
  throw new VaggaRefusal('config', read.problems.map(formatProblem).join('\n'));
}

const head = '# What builds fetch, at its exact digest: written by `vagga _lock`. Keep it with the project.\n';

/** Writes one line per entry, sorted by name, so that the text is deterministic. */
export function formatLock({ downloads, git, images }: Lock): string {
  const section = <T>(
    name: string,
    entries: ReadonlyMap<string, T>,
    line: (key: string, entry: T) => string,
  ): string =>
    entries.size === 0
      ? ''
      : `${name}:\n${[...entries]
          .sort(([a], [b]) => byBytes(a, b))
          .map(([key, entry]) => `- { ${line(key, entry)} }\n`)
          .join('')}`;
  const two = (key: string): readonly [string, string] => {
    const at = key.lastIndexOf(' ');
    return at < 0 ? [key, ''] : [key.slice(0, at), key.slice(at + 1)];
  };
  const quoted = (value: string): string => JSON.stringify(value);
  return [
    `${head}format: ${format}\n`,
    section(
      'downloads',
      downloads,
      (url, { sha256, size }) => `url: ${quoted(url)}, sha256: "${sha256}", size: ${size}`,
    ),
    section('git', git, (key, { commit }) => {
      const [url, reference] = two(key);
      return `url: ${quoted(url)}, reference: ${quoted(reference)}, commit: "${commit}"`;
    }),
    section('images', images, (key, { digest }) => {
      const [image, platform] = two(key);
      const of = platform === '' ? '' : `, platform: ${quoted(platform)}`;
      return `image: ${quoted(image)}${of}, digest: "sha256:${digest}"`;
    }),
  ].join('');
}

/** Writes the file atomically. */
export function saveLock(project: string, lock: Lock): void {
  const file = join(project, lockName);
  replaceFile(file, formatLock(lock), { temporary: `${file}.tmp.${process.pid}`, durable: true });
}
