import { knotStatusFile } from './stored.ts';

export type KnotStatus = ReturnType<typeof knotStatusFile.parse>;

/** Returns null unless the text is a status of a known version. */
export function parseKnotStatus(text: string): KnotStatus | null {
  try {
    return knotStatusFile.parse(text);
  } catch {
    return null;
  }
}
