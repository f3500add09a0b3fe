import { writeFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type Header, pack } from 'tar-stream';
import type { ImageConfig } from '../../../src/oci/layout.ts';
import { sha256 } from '../../../src/oci/source.ts';

export type TarEntry = Partial<Header> & { readonly name: string; readonly content?: string | Buffer };

export function tarOf(entries: readonly TarEntry[]): Promise<Buffer> {
  const tar = pack();
  for (const { content = '', ...header } of entries) tar.entry({ mtime: new Date(0), ...header }, content);
  tar.finalize();
  return buffer(Readable.from(tar));
}

/** Writes an image with one layer in the format of `docker save`. */
export async function writeArchive(file: string, config: ImageConfig, entries: readonly TarEntry[]): Promise<void> {
  const layer = await tarOf(entries);
  const parts = [
    { name: 'manifest.json', content: JSON.stringify([{ Config: 'config.json', Layers: ['layer.tar'] }]) },
    { name: 'config.json', content: JSON.stringify({ config, rootfs: { diff_ids: [`sha256:${sha256(layer)}`] } }) },
    { name: 'layer.tar', content: layer },
  ];
  writeFileSync(file, await tarOf(parts));
}
