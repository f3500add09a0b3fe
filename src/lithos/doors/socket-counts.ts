import { openKernelFile } from '../instance/kernel-file.ts';

/**
 * The numbers of TCP and UDP sockets in the network of a container. Listing its sockets walks the hash tables of the whole
 * kernel, whereas these are counters.
 */
export interface SocketCounts {
  /** Whether they differ from those at the last call. Always true if the kernel does not report them. */
  haveChanged(): boolean;
  /** False if that call found no UDP socket. */
  hasUdp(): boolean;
  close(): void;
}

export function socketCounts(pid: number): SocketCounts {
  // The second file is missing without IPv6.
  const files = ['sockstat', 'sockstat6'].flatMap((name) => openKernelFile(`/proc/${pid}/net/${name}`) ?? []);
  let last = '';
  return {
    haveChanged() {
      const before = last;
      try {
        // Most other numbers of these files belong to the whole host.
        last = files.map((file) => file.read().match(/^(?:TCP|UDP)6?: inuse \d+/gm) ?? '').join('');
      } catch {
        last = '';
      }
      return last === '' || last !== before;
    },
    hasUdp: () => last === '' || /UDP6?: inuse [1-9]/.test(last),
    close() {
      for (const file of files.splice(0)) file.close();
    },
  };
}
