import type { IndexDifference } from './image-index.ts';
import type { LinkedFiles } from './link-identical.ts';

/** A job for the worker. The folders are build folders, which contain `root`. */
export type WorkerJob =
  /** Writes the index of each. */
  | { readonly kind: 'index'; readonly folders: readonly string[]; readonly threads: number }
  /** Compares with the index. */
  | { readonly kind: 'verify'; readonly folder: string; readonly threads: number }
  /** Hard-links identical files. Earlier folders keep their files. All folders must have indexes. */
  | { readonly kind: 'link'; readonly folders: readonly string[] };

export type WorkerResult =
  | { readonly kind: 'done' }
  | { readonly kind: 'verified'; readonly difference: IndexDifference }
  | { readonly kind: 'linked'; readonly linked: LinkedFiles }
  | { readonly kind: 'failed'; readonly problem: string };
