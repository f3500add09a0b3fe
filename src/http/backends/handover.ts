import { once } from 'node:events';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { isLoopback } from '../../base/address.ts';
import { containerAddon, isFailure } from '../../native/container.ts';

/**
 * Keeps the listening sockets open while the agent restarts, so that clients wait instead of being refused. systemd
 * stores copies of the sockets (sd_notify(3), FDSTORE) and passes them to the next process (sd_listen_fds(3)). This
 * needs FileDescriptorStoreMax= in the unit, and FDSTORE in the environment, which systemd 254 and later sets itself.
 */
export interface Handover {
  /** The socket that the previous process left for this address; null: none. */
  take(host: string, port: number): number | null;
  /** Closes the sockets that were not taken. Their addresses are free when this resolves. */
  dropRest(): Promise<void>;
  /** Passes all of this process's sockets for this port to the next process. */
  keep(port: number): void;
}

type Environment = Readonly<Record<string, string | undefined>>;

const nobody: Handover = { take: () => null, dropRest: () => Promise.resolve(), keep() {} };
/** Distinguishes these sockets from others that systemd may store for the unit. */
const name = 'http';
const longestBarrierMs = 5_000;

export function handover(env: Environment, pid: number, report: (what: string, error: unknown) => void): Handover {
  const { NOTIFY_SOCKET: manager = '', FDSTORE: room = '' } = env;
  if (manager === '' || !(Number(room) > 0)) return nobody;
  const addon = containerAddon();
  const given = new Set(givenFds(env, pid));
  const left = addon.ownSockets().filter(({ fd }) => given.has(fd));
  const tell = (text: string, fds: readonly number[] = []): void => {
    const told = addon.notifyWithFds(manager, text, fds);
    if (isFailure(told)) report('systemd cannot keep the HTTP sockets during a restart', told.message);
  };

  return {
    take(host, port) {
      const at = left.findIndex((socket) => socket.port === port && isSameHost(socket.host, host));
      return left.splice(at, at < 0 ? 0 : 1)[0]?.fd ?? null;
    },
    async dropRest() {
      if (left.length === 0) return;
      for (const { fd } of left.splice(0)) addon.closeFd(fd);
      tell(`FDSTOREREMOVE=1\nFDNAME=${name}`);
      // sd_notify_barrier(3): systemd closes the descriptor after it has handled all earlier messages.
      const pipe = addon.makePipe();
      if (isFailure(pipe)) return;
      tell('BARRIER=1', [pipe.write]);
      addon.closeFd(pipe.write);
      const read = new Socket({ fd: pipe.read, readable: true, writable: false }).resume();
      await Promise.race([once(read, 'close'), sleep(longestBarrierMs, undefined, { ref: false })]);
      read.destroy();
    },
    keep(port) {
      const own = addon.ownSockets().filter((socket) => socket.port === port);
      const fds = own.map(({ fd }) => fd);
      tell(`FDSTORE=1\nFDNAME=${name}`, fds);
    },
  };
}

/** sd_listen_fds(3) and sd_listen_fds_with_names(3): descriptors from 3 on, if they are meant for this process. */
export function givenFds({ LISTEN_PID, LISTEN_FDS, LISTEN_FDNAMES }: Environment, pid: number): readonly number[] {
  if (Number(LISTEN_PID) !== pid) return [];
  const names = LISTEN_FDNAMES?.split(':') ?? [];
  return Array.from({ length: Number(LISTEN_FDS) || 0 }, (_, index) => index + 3).filter(
    (fd) => names[fd - 3] === name,
  );
}

function isSameHost(bound: string, wanted: string): boolean {
  return wanted === 'localhost' ? isLoopback(bound) : bound === wanted;
}
