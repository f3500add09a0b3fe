import { createHash } from 'node:crypto';
import { closeSync, existsSync, openSync, readFileSync, readSync } from 'node:fs';
import { join } from 'node:path';
import type { UwsModule } from './uws-backend.ts';
import binaries from './uws-binaries.json' with { type: 'json' };

/**
 * Loads uWebSockets.js, which scripts/uws.mjs installs into `prebuilds/`. To update it, change the version in
 * tools/uws, review the changes, and write the new checksums into uws-binaries.json (`source` for the file of the npm
 * package, `patched` for ours).
 */
export interface Platform {
  readonly arch: string;
  /** process.versions.modules: 137 = Node 24, 147 = Node 26 */
  readonly abi: string;
  /** process.version */
  readonly node: string;
}

const thisPlatform: Platform = {
  arch: process.arch,
  abi: process.versions.modules ?? '',
  node: process.version,
};

type Sums = Readonly<Record<string, { readonly source: string; readonly patched: string }>>;

/** `npm run package -- --uws` records the digests of the release that it was given. */
function sumsOf(root: string): Sums {
  const record = join(root, 'prebuilds', 'uws-release.json');
  return existsSync(record) ? (JSON.parse(readFileSync(record, 'utf8')) as { binaries: Sums }).binaries : binaries;
}

/** Throws an error with the reason if it is not available. */
export function loadUws(root: string, { arch, abi, node }: Platform = thisPlatform): UwsModule {
  const expected = sumsOf(root)[`${arch}_${abi}`]?.patched;
  if (expected === undefined) {
    throw new Error(`there is no binary of it for Node ${node} (module ABI ${abi}) on ${arch}`);
  }
  const file = join(root, 'prebuilds', `linux-${arch}`, `uws_${abi}.node`);
  const sum = sumOf(file);
  if (sum !== expected) throw new Error(`${file} has the SHA-256 ${sum}, expected ${expected}`);
  const loaded = { exports: {} };
  process.dlopen(loaded, file);
  return loaded.exports as UwsModule;
}

/** Reads in pieces, because a buffer of the whole file would stay in memory until the next full garbage collection. */
function sumOf(file: string): string {
  if (!existsSync(file)) throw new Error(`${file} is missing`);
  const fd = openSync(file, 'r');
  try {
    const hash = createHash('sha256');
    const piece = Buffer.allocUnsafeSlow(65_536);
    for (let size = readSync(fd, piece); size > 0; size = readSync(fd, piece)) hash.update(piece.subarray(0, size));
    return hash.digest('hex');
  } finally {
    closeSync(fd);
  }
}
