import { closeSync, openSync, readSync } from 'node:fs';

/** A file of /proc that is read again and again. It stays open, which saves the lookup of its path. */
export interface KernelFile {
  read(): string;
  close(): void;
}

const buffer = Buffer.allocUnsafeSlow(32_768);

/** The kernel returns whole lines, up to a page at a time. A read of less than this has reached the end. */
const fullReadBytes = 2_048;

function readAll(fd: number): string {
  for (let end = 0; ;) {
    const bytes = readSync(fd, buffer, end, buffer.length - end, end);
    end += bytes;
    if (bytes < fullReadBytes || end === buffer.length) return buffer.toString('latin1', 0, end);
  }
}

/** Returns null if it cannot be opened. */
export function openKernelFile(path: string): KernelFile | null {
  try {
    const fd = openSync(path, 'r');
    return {
      read: () => readAll(fd),
      close: () => closeSync(fd),
    };
  } catch {
    return null;
  }
}
