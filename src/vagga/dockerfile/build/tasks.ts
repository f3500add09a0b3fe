// What the build asks of its worker, which is root of a user namespace. Each message is a line of JSON.
import type { Layer } from '../../../oci/layout.ts';
import type { Access, Copy, MakeFolder, Run } from '../plan.ts';
import type { Match, PathSelector } from './select.ts';

/** The `fs` folders of a root, the uppermost first. */
export type Lowers = readonly string[];

/** Files that a step reads. The build selects those of the context itself, because it can read them. */
export type Input =
  | { readonly kind: 'context'; readonly root: string; readonly matches: readonly Match[] }
  | { readonly kind: 'root'; readonly lowers: Lowers; readonly wanted: PathSelector }
  /** A download, or the folder of a cache mount. */
  | { readonly kind: 'host'; readonly path: string }
  /** In base64. */
  | { readonly kind: 'secret'; readonly value: string }
  | { readonly kind: 'none' };

/** A task that writes a layer to `fs` in `folder`. */
interface Layering {
  readonly folder: string;
  readonly lowers: Lowers;
}

export interface Size {
  readonly entries: number;
  readonly bytes: number;
  readonly fingerprint: string;
}

export interface Tasks {
  /** `inputs` has one item for each source or mount. */
  perform(task: Layering & { readonly action: Run | Copy | MakeFolder; readonly inputs: readonly Input[] }): Size;
  unpack(task: Layering & { readonly layer: Layer; readonly file: string }): Size & { readonly lostOwners: number };
  /** Creates `fs/cache` in the folder, with the `first` content. */
  makeCache(
    task: Access & {
      readonly folder: string;
      readonly first: { readonly lowers: Lowers; readonly wanted: PathSelector } | null;
    },
  ): Size;
  digest(task: { readonly lowers: Lowers; readonly wanted: PathSelector; readonly memory: string }): string;
  measure(task: { readonly folder: string }): Size;
  list(task: { readonly folder: string }): null;
  /** Ends the running programs, waits for all tasks, and removes these folders. */
  close(task: { readonly remove: readonly string[] }): null;
}

export interface Request {
  readonly id: number;
  readonly name: keyof Tasks;
  readonly task: unknown;
}

export type Reply = { readonly id: number } & (
  | { readonly line: string }
  | { readonly result: unknown }
  | { readonly error: string }
);

export const requestFd = 3;
export const replyFd = 4;

/** In the folder of the session: a tmpfs that only the worker sees, for secrets. */
export const memoryFolder = 'memory';
