import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { partName } from '../../../../base/part-name.ts';
import { replaceFile } from '../../../../base/replace-file.ts';
import type { HttpClient } from '../../../../http/download/client.ts';
import { decompressed } from '../../tar.ts';
import { type DebPackage, parsePackages } from './package-index.ts';
import { parseRelease, type Release, signedText } from './release.ts';
import type { Suite } from './suites.ts';

/**
 * Fetches the Release of a suite; null if the mirror lacks it. Throws if it has no trusted signature or has expired.
 */
export async function readRelease(
  fetcher: HttpClient,
  { mirror, suite }: Suite,
  keyrings: readonly string[],
  now: Date,
): Promise<Release | null> {
  const url = `${mirror}/dists/${suite}/InRelease`;
  const bytes = await fetcher.bytes(url);
  if (bytes === null) return null;
  const release = parseRelease(await signedText(bytes, keyrings, url));
  if (release.validUntil !== null && release.validUntil < now) {
    throw new Error(`${url}: it was valid until ${release.validUntil.toUTCString()}; the mirror is outdated`);
  }
  return release;
}

const compressions = ['.xz', '.gz', ''] as const;

/** Reads the package index of a component and verifies it against the signed Release. Caches the index in `folder`. */
export async function readPackages(
  fetcher: HttpClient,
  { mirror, suite }: Suite,
  release: Release,
  component: string,
  architecture: string,
  folder: string,
): Promise<readonly DebPackage[]> {
  const path = `${component}/binary-${architecture}/Packages`;
  const offered = compressions.flatMap((ending) => {
    const file = release.files.get(path + ending);
    return file === undefined ? [] : [{ ending, sha256: file.sha256 }];
  });
  const [best] = offered;
  if (best === undefined) {
    const has = `it has ${release.components.join(', ')} for ${release.architectures.join(', ')}`;
    throw new Error(`${mirror} ${suite}: no packages of ${component} for ${architecture}; ${has}`);
  }
  const places = offered.map(({ ending, sha256 }) => ({
    sha256,
    kept: join(folder, `${sha256.slice(0, 16)}-Packages${ending}`),
    urls: [
      ...(release.byHash
        ? [`${mirror}/dists/${suite}/${component}/binary-${architecture}/by-hash/SHA256/${sha256}`]
        : []),
      `${mirror}/dists/${suite}/${path}${ending}`,
    ],
  }));
  const sound = places.find(({ kept, sha256 }) => isSound(kept, sha256))?.kept;
  const { stream, ended } = await decompressed(sound ?? (await downloadIndex(fetcher, places, folder)));
  const content = await readText(stream);
  await ended;
  return parsePackages(content, mirror);
}

interface IndexPlace {
  readonly sha256: string;
  readonly kept: string;
  readonly urls: readonly string[];
}

/** Downloads the first valid index and returns its path. A mirror may lack some of them during an update. */
async function downloadIndex(fetcher: HttpClient, places: readonly IndexPlace[], folder: string): Promise<string> {
  for (const { urls, sha256, kept } of places) {
    for (const url of urls) {
      const bytes = await fetcher.bytes(url);
      if (bytes === null || sumOf(bytes) !== sha256) continue;
      mkdirSync(folder, { recursive: true });
      replaceFile(kept, bytes, { temporary: partName(kept), durable: false });
      return kept;
    }
  }
  throw new Error(
    `Hashsum mismatch: ${places[0]?.urls.at(-1)}: the mirror has no list of packages as its signed Release says; it may be updating, try again later or name another mirror`,
  );
}

export function sumOf(bytes: Uint8Array): string {
  return createHash('sha256').update(bytes).digest('hex');
}

export function isSound(file: string, sha256: string): boolean {
  try {
    return sumOf(readFileSync(file)) === sha256;
  } catch {
    return false;
  }
}
