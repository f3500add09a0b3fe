// Merges the listings of layers, as an overlay would.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { toBytes } from '../../../base/byte-text.ts';
import type { BuiltImage, ImageEntry } from '../request.ts';

/** In the folder of a layer. */
export const listingFile = 'listing-1.json';

/** `content` is relative to the folder of the layer, and empty for the file itself. */
export type LayerEntry =
  (ImageEntry & { readonly isOpaque?: true }) | { readonly kind: 'removed'; readonly path: string };

/** Each character of `content` is one byte, too. */
export function listImage({ layers }: Pick<BuiltImage, 'layers'>): readonly ImageEntry[] {
  const entries: ImageEntry[] = [];
  const seen = new Set<string>();
  /** Paths below which lower layers are hidden. */
  const closed = new Set<string>();
  for (const [index, layer] of layers.entries()) {
    const folder = toBytes(layer);
    const ownFiles = `${folder}/fs`;
    // The lowest layer is usually the largest, and hides nothing.
    const isLowest = index === layers.length - 1;
    const hidden = new Set<string>();
    const closing: string[] = [];
    for (const entry of JSON.parse(readFileSync(join(layer, listingFile), 'utf8')) as readonly LayerEntry[]) {
      const { path } = entry;
      const parent = path.slice(0, path.lastIndexOf('/'));
      if (closed.has(parent) || hidden.has(parent)) {
        if (entry.kind === 'folder') hidden.add(path);
        continue;
      }
      if (!isLowest && (entry.kind !== 'folder' || entry.isOpaque)) closing.push(path);
      if (seen.has(path)) continue;
      if (!isLowest) seen.add(path);
      // Nobody else has the parsed entry, and a copy would take longer than the parsing.
      if (entry.kind === 'file')
        (entry as { content: string }).content = entry.content ? `${folder}/${entry.content}` : ownFiles + path;
      if (entry.kind !== 'removed') entries.push(entry);
    }
    for (const path of closing) closed.add(path);
  }
  return entries;
}
