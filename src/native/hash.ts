/** TypeScript interface of the `hash` addon (native/hash). */

import type { NativeFailure } from './container.ts';
import { loadAddon } from './load.ts';

/** Maps the `count` ids from `outside` on to the ids from `inside` on. */
export interface IdSpan {
  readonly inside: number;
  readonly outside: number;
  readonly count: number;
}

/** The files to hash, and which of their attributes are included. */
export interface FileRequest {
  /** Absolute. */
  readonly root: string;
  /**
   * The folder in `root` to which the entries are relative; empty for `root`. Symbolic links on the way may not leave
   * `root`.
   */
  readonly below: string;
  /** Entries in hashing order, each followed by NUL. `.` is the folder itself. */
  readonly entries: Buffer;
  /** Hashed before `/` and the entry. */
  readonly prefix: string;
  readonly form: 'copy' | 'depends' | 'content';
  /** For the form `copy`: keeps the modes; otherwise `umask` determines them. */
  readonly preserveModes: boolean;
  readonly umask: number;
  /** For the form `copy`: -1 keeps the owner of the file. */
  readonly ownerUid: number;
  readonly ownerGid: number;
  /** Empty: ids are not mapped. */
  readonly uidMap: readonly IdSpan[];
  readonly gidMap: readonly IdSpan[];
}

/** An opaque list of files with the state that they had when the list was made. */
export type FileList = object & { readonly __fileList: unique symbol };

export interface LookedAt {
  readonly list: FileList;
  /** BLAKE2b-512 of the request, and of path, device, inode, mode, owner, size and times of each entry. */
  readonly fingerprint: Buffer;
  /** The latest ctime of a file or symbolic link, ns since the epoch. */
  readonly newestChangeNs: bigint;
  readonly entries: number;
  /** Total size of the files' contents. */
  readonly bytes: number;
}

export interface HashedFile {
  /** Relative to the request's folder. */
  readonly path: string;
  /** The hashed keys and values, each followed by NUL. */
  readonly head: string;
  readonly size: number;
  /** BLAKE2b-256 of the file content, as printed by `b2sum -l 256`; null for folders and symbolic links. */
  readonly digest: Buffer | null;
  /** Target of a symbolic link; null for other entries. */
  readonly target: string | null;
}

/** ESTALE means that a file changed while it was read. No function throws for errors of the kernel. */
export interface HashAddon {
  /** The initial state of a BLAKE2b with a digest of this many bytes (1 to 64). */
  initial(digestSize: number): Buffer;
  update(state: Buffer, bytes: Buffer): Buffer;
  digest(state: Buffer): Buffer;
  /**
   * Lists the content of each folder, ordered by the bytes of the names: a type (d folder, f file, l symbolic link, o
   * other), the name, NUL. One more NUL ends each folder. `folders` are relative to `below` in `root`, each followed by
   * NUL.
   */
  listFolders(root: string, below: string, folders: Buffer, threads: number): Promise<Buffer | NativeFailure>;
  lookAtFiles(request: FileRequest, threads: number): Promise<LookedAt | NativeFailure>;
  /** Feeds the list to the hash. `files` is set if `withDetails` is true and the list is not empty. */
  hashFiles(
    list: FileList,
    state: Buffer,
    threads: number,
    withDetails: boolean,
  ): Promise<{ readonly state: Buffer; readonly files?: readonly HashedFile[] } | NativeFailure>;
}

let addon: HashAddon | undefined;

export function hashAddon(): HashAddon {
  addon ??= loadAddon('hash') as HashAddon;
  return addon;
}
