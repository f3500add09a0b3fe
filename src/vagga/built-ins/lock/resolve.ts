import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, linkSync, mkdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { httpClient } from '../../../http/download/client.ts';
import { findDigest } from '../../../oci/layout.ts';
import { machinePlatform, parsePlatform } from '../../../oci/platform.ts';
import { cachedFile, fetchTo, type SourcePlaces, sumOf } from '../../build/download.ts';
import { openImage } from '../../build/oci/open-image.ts';
import type { Lock } from '../../lock/lock-file.ts';
import { type Lockable, lockableName } from '../../lock/pinned.ts';

/** The current state of a source. */
export type Entry =
  | { readonly kind: 'download'; readonly sha256: string; readonly size: number }
  | { readonly kind: 'git'; readonly commit: string }
  | { readonly kind: 'image'; readonly digest: string };

export function entryText(entry: Entry): string {
  return entry.kind === 'git' ? entry.commit : `sha256:${entry.kind === 'download' ? entry.sha256 : entry.digest}`;
}

export function entryIn(lock: Lock, lockable: Lockable): Entry | null {
  const name = lockableName(lockable);
  switch (lockable.kind) {
    case 'download': {
      const entry = lock.downloads.get(name);
      return entry === undefined ? null : { kind: 'download', ...entry };
    }
    case 'git': {
      const entry = lock.git.get(name);
      return entry === undefined ? null : { kind: 'git', ...entry };
    }
    case 'image': {
      const entry = lock.images.get(name);
      return entry === undefined ? null : { kind: 'image', ...entry };
    }
    default:
      return lockable satisfies never;
  }
}

/**
 * Queries the source. Reuses a cached download unless `fresh` is set. Fetched files stay in the cache for the locked
 * build. Returns null for a git revision that is a commit id and not a branch or tag. Throws on failure.
 */
export async function resolveEntry(places: SourcePlaces, lockable: Lockable, fresh: boolean): Promise<Entry | null> {
  switch (lockable.kind) {
    case 'download':
      return resolveDownload(places, lockable.url, fresh);
    case 'git':
      return resolveGit(places, lockable.url, lockable.reference);
    case 'image': {
      const platform = (lockable.platform === null ? null : parsePlatform(lockable.platform)) ?? machinePlatform();
      if (fresh) forgetArchive(places, lockable.image);
      const opened = await openImage(places, lockable.image, (text) => process.stderr.write(`${text}\n`));
      try {
        const tag = opened.reference.kind === 'registry' ? null : opened.reference.tag;
        const digest = await findDigest(opened.source, { platform, tag, digest: null });
        return { kind: 'image', digest };
      } finally {
        await opened.close();
      }
    }
    default:
      return lockable satisfies never;
  }
}

/** Removes a downloaded layout archive from the cache, so that it is fetched again. */
function forgetArchive({ cache }: SourcePlaces, image: string): void {
  const [, url] = /^(?:oci|docker)-archive:(https?:\/\/[^@]*?)(?::[\w][\w.-]*)?(?:@.*)?$/.exec(image) ?? [];
  if (url !== undefined && URL.canParse(url)) rmSync(cachedFile(cache, url, null), { force: true });
}

async function resolveDownload(places: SourcePlaces, url: string, fresh: boolean): Promise<Entry> {
  const used = cachedFile(places.cache, url, null);
  mkdirSync(dirname(used), { recursive: true });
  const keep = !fresh && existsSync(used);
  const file = keep ? used : `${used}.part.${process.pid}`;
  try {
    if (!keep) await fetchTo(url, file, places.environment);
    const sha256 = await sumOf(file);
    const { size } = statSync(file);
    const locked = cachedFile(places.cache, url, sha256);
    if (!keep) renameSync(file, locked);
    else if (!existsSync(locked)) linkSync(used, locked);
    return { kind: 'download', sha256, size };
  } finally {
    if (!keep) rmSync(file, { force: true });
  }
}

/** Hashes the current content of a URL without caching it. */
export async function sumOfAddress(places: SourcePlaces, url: string): Promise<Entry> {
  const client = httpClient(places.environment);
  try {
    const answer = await client.get(url);
    if (!answer.ok) throw new Error(`Error downloading ${url}: status ${answer.status} ${answer.statusText}`);
    const hash = createHash('sha256');
    let size = 0;
    for await (const chunk of answer.body ?? []) {
      hash.update(chunk as Uint8Array);
      size += (chunk as Uint8Array).length;
    }
    return { kind: 'download', sha256: hash.digest('hex'), size };
  } finally {
    await client.close();
  }
}

const gitProgram = promisify(execFile);
const maxOutputBytes = 64 * 1024 ** 2;

async function resolveGit(places: SourcePlaces, url: string, reference: string): Promise<Entry | null> {
  const from = url.startsWith('.') ? join(places.project, url) : url;
  const listing = await gitProgram('git', ['ls-remote', '--', from], {
    env: { ...process.env, ...Object.fromEntries(places.environment), GIT_TERMINAL_PROMPT: '0' },
    maxBuffer: maxOutputBytes,
  }).catch((error: NodeJS.ErrnoException & { readonly stderr?: string }) => {
    if (error.code === 'ENOENT') throw new Error('git is not installed on this host');
    throw new Error(`${url}: ${error.stderr?.trim() || error.message}`);
  });
  const commit = commitOf(listing.stdout, reference);
  if (commit !== null) return { kind: 'git', commit };
  if (/^[0-9a-f]{4,}$/.test(reference)) return null;
  throw new Error(`${url}: ${reference} is not a branch, tag or commit`);
}

/** Searches `git ls-remote` output (`COMMIT<tab>REFERENCE`). The commit of an annotated tag has the suffix `^{}`. */
export function commitOf(listing: string, reference: string): string | null {
  const commits = new Map(
    listing.split('\n').flatMap((line) => {
      const [commit, name] = line.split('\t');
      return commit === undefined || name === undefined ? [] : [[name, commit] as const];
    }),
  );
  const names = [reference, `refs/tags/${reference}^{}`, `refs/tags/${reference}`, `refs/heads/${reference}`];
  // Tags take precedence over branches, as in gitrevisions(7).
  return names.map((name) => commits.get(name)).find((commit) => commit !== undefined) ?? null;
}
