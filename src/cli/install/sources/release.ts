// Downloads packages from a release, and verifies them.

import { basename } from 'node:path';
import { errorText } from '../../../base/error-text.ts';
import { compareVersions, newest } from '../../../base/versions.ts';
import { fingerprintOf } from '../../../ssh/public-key.ts';
import { type PackageFile, packageAt, packagesOfVersion } from '../packages.ts';
import { NothingChanged } from '../refusals.ts';
import type { Say } from '../report.ts';
import { type Checksums, matching, verifiedChecksums } from './checksums.ts';
import type { ReleaseSite } from './release-site.ts';
import type { PackageSource } from './source.ts';

/** Ten times the usual sizes or more. Without limits, a server could fill the memory before anything is verified. */
const maxBytes = { text: 2 ** 20, package: 512 * 2 ** 20 };
const idleMs = 30_000;

export interface Versions {
  /** The default. */
  readonly own: string;
  /** That of --release-version. */
  readonly named?: string | undefined;
}

export async function releaseSource(site: ReleaseSite, { own, named }: Versions, say: Say): Promise<PackageSource> {
  const folderOf = (version: string): string => site.url.replaceAll('{version}', version);
  // Without the placeholder, only the checksums tell the version.
  const fixed = site.url.includes('{version}') ? null : await fixedRelease(site, { own, named }, say);
  const chosen = named ?? fixed?.version;
  return {
    list(present) {
      const versions = chosen === undefined ? [...new Set([own, present ?? own])] : [chosen];
      const files = versions.flatMap((version) => packagesOfVersion(version, (name) => `${folderOf(version)}/${name}`));
      return { files, places: versions.map(folderOf) };
    },
    async read(file) {
      const checksums = fixed?.checksums ?? (await checksumsAt(folderOf(file.version), site.key, say));
      const content = await downloadPackage(file, checksums, say);
      say(`It is signed by the key ${fingerprintOf(site.key)}.`);
      return content;
    },
  };
}

async function fixedRelease(
  { url, key }: ReleaseSite,
  { own, named }: Versions,
  say: Say,
): Promise<{ readonly version: string; readonly checksums: Checksums }> {
  const checksums = await checksumsAt(url, key, say).catch((error) =>
    Promise.reject(new NothingChanged([errorText(error)])),
  );
  const version = newest(packagesIn(checksums).map((file) => file.version));
  if (version === undefined)
    throw new NothingChanged([`${url}/SHA256SUMS lists no Debian or RPM package. Check the URL`]);
  // The signature of an old release stays valid, so a server could offer one with known faults.
  if (named === undefined && compareVersions(version, own) < 0)
    throw new NothingChanged([
      `${url} has version ${version}, which is older than this command (${own}). To accept it, add --release-version ${version}`,
    ]);
  say(`${url} has version ${version}.`);
  return { version, checksums };
}

function packagesIn(checksums: Checksums): readonly PackageFile[] {
  return [...checksums.keys()].flatMap((name) => packageAt(name) ?? []);
}

async function checksumsAt(folder: string, key: string, say: Say): Promise<Checksums> {
  const text = `${await download(`${folder}/SHA256SUMS`, maxBytes.text, say)}`;
  const signature = `${await download(`${folder}/SHA256SUMS.sig`, maxBytes.text, say)}`;
  const checksums = verifiedChecksums({ text, signature }, key);
  if ('problem' in checksums) throw new Error(`the release at ${folder} is refused: ${checksums.problem}`);
  return checksums;
}

async function downloadPackage({ path: url }: PackageFile, checksums: Checksums, say: Say): Promise<Buffer> {
  const expected = checksums.get(basename(url));
  if (expected === undefined) {
    const listed =
      packagesIn(checksums)
        .map(({ path }) => path)
        .join(', ') || 'no package';
    throw new Error(`${url} is not in the signed checksums, which list ${listed}. Check URL and version`);
  }
  say(`Downloading ${url}`);
  const content = await download(url, maxBytes.package, say);
  return matching(url, content, expected);
}

async function download(url: string, limit: number, say: Say): Promise<Buffer> {
  const fetcher = (await import('../../../http/download/client.ts')).httpClient(new Map(), {
    idleMs,
    onRetry: (reason) => say(`${url}: ${reason}; trying again`),
  });
  const content = await fetcher
    .bytes(url, limit)
    .catch((error) => Promise.reject(new Error(`${errorText(error).trim()}. Check the URL and try again`)))
    .finally(() => fetcher.close());
  if (content === null) throw new Error(`${url} does not exist (status 404). Check URL and version`);
  return content;
}
