import { Readable } from 'node:stream';
import type { HttpClient } from '../../http/download/client.ts';
import type { ImageReference } from '../reference.ts';
import type { Source } from '../source.ts';
import type { BlobCache } from './blob-cache.ts';
import { limited, openRepository } from './registry.ts';

/** Presents a remote image as a local layout. Blobs are downloaded to the cache on demand. */
export interface RemoteSource extends Source {
  /** Downloads a blob of at most `mostBytes` by its name in the layout. */
  bring(name: string, mostBytes: number): Promise<void>;
}

interface Remote {
  readonly index: Buffer;
  /** Fetches a blob. `isManifest` marks an index or manifest, which registries serve at a separate path. */
  readonly fetch: (digest: string, isManifest: boolean) => Promise<AsyncIterable<Uint8Array>>;
  /** For messages. */
  readonly name: (digest: string) => string;
}

const mostIndexBytes = 16 * 1024 ** 2;
const blobsFolder = 'blobs/sha256/';

/** Errors include the registry's response. A reference by digest needs no network if its blobs are cached. */
export async function openRegistry(
  reference: Extract<ImageReference, { readonly kind: 'registry' }>,
  client: HttpClient,
  cache: BlobCache,
): Promise<RemoteSource> {
  const repository = openRepository(reference, client);
  const { digest, tag } = reference;
  let top = digest;
  if (top === null) {
    const found = await repository.manifest(tag ?? 'latest');
    top = found.digest;
    if (!cache.has(top)) await cache.keep(top, `sha256:${top}`, found.bytes.length, Readable.from([found.bytes]));
  }
  return remoteSource(
    {
      index: Buffer.from(JSON.stringify({ manifests: [{ digest: `sha256:${top}` }] })),
      name: (blob) => `${reference.host}/${reference.repository}, blob sha256:${blob}`,
      async fetch(blob, isManifest) {
        if (isManifest) return Readable.from([(await repository.manifest(`sha256:${blob}`)).bytes]);
        const { body } = await repository.blob(blob);
        return body ?? Readable.from([]);
      },
    },
    cache,
    [top],
  );
}

/** Opens a layout on a plain web server. */
export async function openWebLayout(address: string, client: HttpClient, cache: BlobCache): Promise<RemoteSource> {
  const base = address.endsWith('/') ? address : `${address}/`;
  const get = async (name: string) => {
    const url = base + name;
    const answer = await client.get(url);
    if (!answer.ok) throw new Error(`${url}: status ${answer.status} ${answer.statusText}`.trimEnd());
    return answer;
  };
  const index = await limited(await get('index.json'), mostIndexBytes, `${base}index.json`);
  return remoteSource(
    {
      index,
      name: (blob) => `${base}${blobsFolder}${blob}`,
      fetch: async (blob) => (await get(blobsFolder + blob)).body ?? Readable.from([]),
    },
    cache,
    [],
  );
}

function remoteSource(remote: Remote, cache: BlobCache, tops: readonly string[]): RemoteSource {
  const manifests = new Set(tops);
  const digestIn = (name: string): string => {
    const digest = name.startsWith(blobsFolder) ? name.slice(blobsFolder.length) : '';
    if (!/^[0-9a-f]{64}$/.test(digest)) throw new Error(`${name} is not in the image`);
    return digest;
  };
  const bring = async (name: string, mostBytes: number): Promise<void> => {
    const digest = digestIn(name);
    if (cache.has(digest)) return;
    const bytes = await remote.fetch(digest, manifests.has(digest));
    await cache.keep(digest, remote.name(digest), mostBytes, bytes);
  };
  return {
    has: (name) => name === 'index.json',
    async read(name) {
      if (name === 'index.json') return remote.index;
      await bring(name, mostIndexBytes);
      const bytes = await cache.read(digestIn(name));
      for (const child of childrenOf(bytes)) manifests.add(child);
      return bytes;
    },
    open: (name) => cache.open(digestIn(name)),
    sizeOf: (name) => cache.sizeOf(digestIn(name)),
    bring,
  };
}

/** The digests of the manifests in an index; empty for any other document. */
function childrenOf(bytes: Buffer): readonly string[] {
  try {
    const { manifests } = JSON.parse(bytes.toString('utf8')) as {
      readonly manifests?: readonly { digest?: unknown }[];
    };
    return (manifests ?? []).map(({ digest }) => String(digest).replace(/^sha256:/, ''));
  } catch {
    return [];
  }
}
