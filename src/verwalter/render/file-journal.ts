import { chownSync, lstatSync, readFileSync, readlinkSync, rmSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { replaceFile, replaceLink } from '../../base/replace-file.ts';

/** The state of a path before this role first changed it. */
type Before =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'link'; readonly target: string }
  | {
      readonly kind: 'file';
      readonly bytes: Buffer;
      readonly mode: number;
      readonly uid: number;
      readonly gid: number;
    };

/** Mode and owner. Null keeps those of the existing file; a new file gets 0644 and the current user. */
export interface WantedRights {
  readonly mode: number | null;
  readonly uid: number | null;
  readonly gid: number | null;
}

/** Tracks the files that one run of a role changes, for rollback. Methods throw system errors. */
export interface FileJournal {
  /** Replaces a file atomically. Returns the previous contents, null for a new file, or 'same' if nothing changed. */
  write(dest: string, bytes: Buffer, rights: WantedRights): Buffer | null | 'same';
  remove(path: string): void;
  /** Atomically makes `path` a symlink to `target`. Refuses to replace anything but a symlink. */
  point(path: string, target: string): void;
  changed(): readonly string[];
  /** Rolls back all changes, newest first. Returns the failures. */
  restore(): readonly string[];
}

const defaultMode = 0o644;

/** Even after a power cut, the file has either the old or the new contents. */
export function replaceDurably(dest: string, bytes: Uint8Array, mode: number): void {
  replaceFile(dest, bytes, { mode, temporary: temporaryOf(dest), durable: true });
}

/** A hidden name, which programs that read a whole folder ignore. */
function temporaryOf(path: string): string {
  return join(dirname(path), `.tmp.${basename(path)}`);
}

function lookAt(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false });
}

function before(path: string): Before {
  const stat = lookAt(path);
  if (stat === undefined) return { kind: 'nothing' };
  if (stat.isSymbolicLink()) return { kind: 'link', target: readlinkSync(path) };
  return { kind: 'file', bytes: readFileSync(path), mode: stat.mode & 0o7777, uid: stat.uid, gid: stat.gid };
}

function chownIfOther(path: string, uid: number | null, gid: number | null): void {
  const stat = statSync(path);
  if ((uid ?? stat.uid) === stat.uid && (gid ?? stat.gid) === stat.gid) return;
  chownSync(path, uid ?? stat.uid, gid ?? stat.gid);
}

export function startJournal(): FileJournal {
  const old = new Map<string, Before>();
  const remember = (path: string): Before => {
    const present = before(path);
    if (!old.has(path)) old.set(path, present);
    return present;
  };
  const putBack = (path: string, was: Before): void => {
    switch (was.kind) {
      case 'nothing':
        rmSync(path, { force: true });
        return;
      case 'link':
        replaceLink(path, was.target, temporaryOf(path));
        return;
      case 'file':
        replaceDurably(path, was.bytes, was.mode);
        chownIfOther(path, was.uid, was.gid);
        return;
      default:
        was satisfies never;
    }
  };
  return {
    write(dest, bytes, rights) {
      const present = before(dest);
      const file = present.kind === 'file' ? present : null;
      const mode = rights.mode ?? file?.mode ?? defaultMode;
      const uid = rights.uid ?? file?.uid ?? null;
      const gid = rights.gid ?? file?.gid ?? null;
      const same = file?.bytes.equals(bytes) === true;
      if (same && file.mode === mode && uid === file.uid && gid === file.gid) return 'same';
      remember(dest);
      replaceDurably(dest, bytes, mode);
      chownIfOther(dest, uid, gid);
      return file?.bytes ?? null;
    },
    remove(path) {
      remember(path);
      rmSync(path, { force: true });
    },
    point(path, target) {
      const stat = lookAt(path);
      if (stat !== undefined && !stat.isSymbolicLink()) {
        throw new Error(`${path} exists and is not a symlink; move it away so that one can be created`);
      }
      remember(path);
      replaceLink(path, target, temporaryOf(path));
    },
    changed: () => [...old.keys()],
    restore() {
      const failed: string[] = [];
      for (const [path, was] of [...old].reverse()) {
        try {
          putBack(path, was);
        } catch (error) {
          failed.push(`${path}: ${(error as Error).message}`);
        }
      }
      old.clear();
      return failed;
    },
  };
}
