import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { findImage } from '../../src/oci/layout.ts';
import { anyOf, parsePlatform } from '../../src/oci/platform.ts';
import type { Source } from '../../src/oci/source.ts';

const manifestType = 'application/vnd.oci.image.manifest.v1+json';

/** A layout whose images have no layers and are told apart by a variable. */
function layoutOf(entries: readonly { readonly name: string; readonly [field: string]: unknown }[]): Source {
  const files = new Map<string, Buffer>();
  const blob = (value: unknown): string => {
    const bytes = Buffer.from(JSON.stringify(value));
    const hex = createHash('sha256').update(bytes).digest('hex');
    files.set(`blobs/sha256/${hex}`, bytes);
    return `sha256:${hex}`;
  };
  const manifests = entries.map(({ name, ...fields }) => {
    const config = blob({ config: { Env: [`NAME=${name}`] }, rootfs: { diff_ids: [] } });
    return { mediaType: manifestType, digest: blob({ config: { digest: config }, layers: [] }), ...fields };
  });
  files.set('index.json', Buffer.from(JSON.stringify({ manifests })));
  return {
    has: (name) => files.has(name),
    read: async (name) => files.get(name) ?? Buffer.alloc(0),
    open: (name) => Readable.from([files.get(name) ?? Buffer.alloc(0)]),
    sizeOf: (name) => files.get(name)?.length ?? 0,
  };
}

const chosen = async (platform: string, ...entries: Parameters<typeof layoutOf>[0][number][]) => {
  const wanted = parsePlatform(platform);
  if (wanted === null) throw new Error(platform);
  return (await findImage(layoutOf(entries), anyOf(wanted))).config.Env;
};

describe('selecting an image in a layout', () => {
  const amd64 = { os: 'linux', architecture: 'amd64' };
  const arm64 = { os: 'linux', architecture: 'arm64' };

  it('takes the first match', async () => {
    expect(
      await chosen(
        'amd64',
        { name: 'a', platform: arm64 },
        { name: 'b', platform: amd64 },
        { name: 'c', platform: amd64 },
      ),
    ).toEqual(['NAME=b']);
  });

  it('ignores other media types', async () => {
    const signature = { name: 's', mediaType: 'application/vnd.example.signature.v1+json', platform: amd64 };
    expect(await chosen('amd64', signature, { name: 'a', platform: amd64 })).toEqual(['NAME=a']);
  });

  it('treats arm64 and arm64/v8 as equal', async () => {
    expect(await chosen('arm64/v8', { name: 'a', platform: arm64 })).toEqual(['NAME=a']);
    expect(await chosen('arm64', { name: 'a', platform: { ...arm64, variant: 'v8' } })).toEqual(['NAME=a']);
    await expect(
      chosen('arm/v7', { name: 'a', platform: { os: 'linux', architecture: 'arm', variant: 'v6' } }),
    ).rejects.toThrow('no manifest');
  });

  it('requires a tag if there are several', async () => {
    const tagged = (tag: string) => ({ name: tag, annotations: { 'org.opencontainers.image.ref.name': tag } });
    await expect(chosen('amd64', tagged('one'), tagged('two'))).rejects.toThrow('name one of the tags one, two');
  });
});
