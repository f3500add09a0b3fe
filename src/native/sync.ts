/** TypeScript interface of the `sync` addon (native/sync). Errors of the kernel are thrown with their `code`. */

import type { NativeFailure } from './container.ts';
import { loadAddon } from './load.ts';

/** native/sync/listing.hpp describes the format. */
export interface Listing {
  readonly entries: Buffer;
  readonly lastChangeMs: number;
}

interface SyncAddon {
  digest(bytes: Buffer): string;
  openBeneath(folder: number, path: Buffer, flags: number): number | NativeFailure;
  rename(from: string, to: string, exchange: boolean): null | NativeFailure;
  hasAttributes(file: number): boolean;
  listTree(root: string): Listing | NativeFailure;
}

let loaded: SyncAddon | undefined;

function addon(): SyncAddon {
  loaded ??= loadAddon('sync') as SyncAddon;
  return loaded;
}

function orThrow<T>(result: T | NativeFailure): T {
  if (typeof result !== 'object' || result === null || !('errno' in result)) return result;
  throw Object.assign(new Error(result.message), { code: result.code });
}

/** BLAKE2b-256 in hex, as `b2sum -l 256` prints it. */
export function digestOf(bytes: Buffer): string {
  return addon().digest(bytes);
}

/** Follows no symbolic link and never leaves the folder. New files have mode 0600. */
export function openBeneath(folder: number, path: Buffer, flags: number): number {
  return orThrow(addon().openBeneath(folder, path, flags));
}

/** renameat2(2). EINVAL: the file system does not support the mode. */
export function renameAtomically(from: string, to: string, mode: 'exchange' | 'no-replace'): void {
  orThrow(addon().rename(from, to, mode === 'exchange'));
}

export function hasExtendedAttributes(file: number): boolean {
  return addon().hasAttributes(file);
}

export function listTree(root: string): Listing {
  return orThrow(addon().listTree(root));
}
