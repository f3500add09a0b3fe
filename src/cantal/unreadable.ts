import type { ProcessRow } from '../native/scanner.ts';

/** Data of the host that this user may not read, and the permission that is needed. */
export interface Unreadable {
  readonly what: string;
  readonly processes: number;
  readonly of: number;
  readonly needs: string;
}

/**
 * Describes for /status what a scan without privileges misses. By proc(5), the same ptrace(2) check protects io,
 * environ, root and fd. So if the io file of a process is not readable, its exported metrics are not available either.
 */
export function unreadable(rows: readonly ProcessRow[]): readonly Unreadable[] {
  // Kernel threads and zombies have no memory, and their io files are not read.
  const hidden = rows.filter(({ readBytes, vsize }) => readBytes === null && vsize > 0).length;
  if (hidden === 0) return [];
  return [
    {
      what: 'io, environ and exported numbers of other users’ processes',
      processes: hidden,
      of: rows.length,
      needs: 'CAP_SYS_PTRACE and CAP_DAC_READ_SEARCH, or root',
    },
  ];
}
