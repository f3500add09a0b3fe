// Kills the daemons that are frozen. The tree then starts nginx again, and systemd the others.
import { connect, type NetConnectOpts } from 'node:net';
import { join } from 'node:path';
import { appPattern, patternOf } from '../config/pattern.ts';
import type { Instance } from '../supervise/state.ts';
import { tunnelInterface } from '../tunnel/api.ts';
import { type DaemonName, type Freeze, freezesKeptMs, nginxSandbox } from './api.ts';
import { wakeIdleKeeper } from './idle-keeper.ts';
import { servicePid } from './services.ts';
import { freezeOf, lookMs, needsCall, newVigil, type Vigil, vigilAfter } from './step.ts';
import { busyDescendantsOf, childrenOf, readThread, threadIdsOf } from './threads.ts';

export interface DaemonWatchOptions {
  readonly runtimeDir: string;
  readonly instances: () => Iterable<Pick<Instance, 'name' | 'sandbox' | 'phase' | 'program' | 'desired'>>;
  /** Called before the program of an instance is killed. */
  readonly onFrozen: (name: string) => void;
  /** Called at each look with the processes of the tunnel and the router that have loaded their libraries. */
  readonly onServing: (pids: readonly number[]) => void;
  readonly nowMs: () => number;
  readonly warn: (text: string) => void;
}

export interface DaemonWatch {
  /** Does nothing unless a look is due. */
  look(): void;
  /** The recent ones, oldest first. */
  freezes(): readonly Freeze[];
}

interface Daemon {
  /** Killing these ends it. */
  readonly pids: readonly number[];
  /** Those in which it runs. */
  readonly containers?: readonly string[];
  /** The threads that serve. */
  readonly threadIds: readonly number[];
  /** Null: it has no known socket. */
  readonly socket: NetConnectOpts | null;
}

export function daemonWatch(options: DaemonWatchOptions): DaemonWatch {
  const { runtimeDir, instances, onFrozen, onServing, nowMs, warn } = options;
  const vigils = new Map<DaemonName, Vigil>();
  let freezes: readonly Freeze[] = [];
  let lookAtMs = 0;

  /** All its containers share the listening sockets, so a connection wakes only one of them. */
  function router(): Daemon {
    const running = [...instances()].filter(({ sandbox, phase }) => sandbox === nginxSandbox && phase === 'running');
    const pids = running.flatMap(({ program }) => program?.pid ?? []);
    const port = running[0]?.desired?.sockets[0]?.port;
    const socket = port === undefined ? null : { host: '127.0.0.1', port };
    const containers = running.map(({ name }) => name);
    return { pids, containers, threadIds: pids.flatMap((pid) => [pid, ...childrenOf(pid)]), socket };
  }

  function tunnel(): Daemon {
    const pids = pidsOf('tunnel');
    return { pids, threadIds: pids.flatMap(threadIdsOf), socket: { path: `/run/wireguard/${tunnelInterface}.sock` } };
  }

  function keeper(): Daemon {
    const pids = pidsOf('keeper');
    // It sleeps while it waits for mount or umount, which may wait for a disk.
    const threadIds = pids.flatMap((pid) => [pid, ...busyDescendantsOf(pid)]);
    return { pids, threadIds, socket: { path: join(runtimeDir, 'keeper.sock') } };
  }

  function examine(daemon: DaemonName, { pids, containers = [], threadIds, socket }: Daemon): void {
    const threads = threadIds.flatMap((id) => readThread(id) ?? []);
    const vigil = vigilAfter(vigils.get(daemon) ?? newVigil, threads);
    const kind = freezeOf(vigil);
    vigils.set(daemon, kind === null ? vigil : newVigil);
    if (kind !== null) {
      warn(`the ${daemon} is ${kind}: killing ${pids.join(', ')}, so that it starts again`);
      freezes = [...recent(), { daemon, kind, atMs: nowMs() }];
      for (const name of containers) onFrozen(name);
      for (const pid of pids) process.kill(pid, 'SIGKILL');
    } else if (socket !== null && needsCall(vigil)) {
      call(socket, () => vigils.get(daemon) === vigil && vigils.set(daemon, { ...vigil, looksSinceCall: 0 }));
    }
  }

  function recent(): readonly Freeze[] {
    return freezes.filter(({ atMs }) => nowMs() - atMs < freezesKeptMs);
  }

  return {
    look() {
      if (performance.now() < lookAtMs) return;
      // The ticks of the tree are about a second apart, and one that comes a little early must count.
      lookAtMs = performance.now() + 0.95 * lookMs;
      const serving = { tunnel: tunnel(), router: router() };
      examine('router', serving.router);
      examine('tunnel', serving.tunnel);
      examine('keeper', keeper());
      if ([...instances()].some(usesPool)) wakeIdleKeeper(runtimeDir);
      // A program without a child or thread may still be loading its libraries.
      onServing(Object.values(serving).flatMap(({ pids, threadIds }) => (threadIds.length > pids.length ? pids : [])));
    },
    freezes: recent,
  };
}

function usesPool({ sandbox, phase, desired }: Pick<Instance, 'sandbox' | 'phase' | 'desired'>): boolean {
  return desired?.volumes !== undefined && phase === 'running' && patternOf(sandbox) === appPattern;
}

function pidsOf(service: 'tunnel' | 'keeper'): readonly number[] {
  const pid = servicePid(service);
  return pid === null ? [] : [pid];
}

/** The kernel completes a connection without the daemon. One that fails proves nothing about it. */
function call(address: NetConnectOpts, connected: () => void): void {
  const socket = connect({ ...address, timeout: lookMs }, () => {
    socket.destroy();
    connected();
  });
  socket.on('error', () => {}).on('timeout', () => socket.destroy());
  socket.unref();
}
