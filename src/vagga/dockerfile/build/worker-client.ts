// Starts the worker of a build, and sends it tasks.
import { mkdirSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { containerAddon, isFailure } from '../../../native/container.ts';
import { packageRoot } from '../../../native/load.ts';
import type { IdMaps } from '../../run/own-id-maps.ts';
import { plainSpec, runQuietly } from '../../run/process.ts';
import { memoryFolder, type Reply, type Request, replyFd, requestFd, type Tasks } from './tasks.ts';

export interface Worker {
  ask<Name extends keyof Tasks>(
    name: Name,
    task: Parameters<Tasks[Name]>[0],
    onLine?: (line: string) => void,
  ): Promise<ReturnType<Tasks[Name]>>;
  /** Resolves when it has ended. */
  end(): Promise<unknown>;
}

interface Pending {
  resolve(result: unknown): void;
  reject(error: Error): void;
  readonly onLine: ((line: string) => void) | undefined;
}

/** `session` is a private folder beside the layers. The worker ends with this process. */
export function startWorker(maps: IdMaps, session: string, env: NodeJS.ProcessEnv): Worker {
  const addon = containerAddon();
  const [requests, replies] = [addon.makePipe(), addon.makePipe()];
  if (isFailure(requests) || isFailure(replies)) throw new Error('cannot create a pipe for the build');
  const memory = join(session, memoryFolder);
  mkdirSync(memory);
  const ended = runQuietly(
    plainSpec({
      argv: [process.execPath, join(packageRoot(), 'dist', 'vagga-dockerfile.js'), session],
      env: Object.fromEntries(Object.entries(env).filter((entry): entry is [string, string] => entry[1] !== undefined)),
      cwd: '/',
      namespaces: { user: true, mount: true, pid: true, ipc: true, uts: false, cgroup: false, net: false },
      ...maps,
      mounts: [
        { kind: 'proc', target: '/proc', unmasked: true },
        { kind: 'tmpfs', target: memory, sizeBytes: 0, mode: 0o700 },
      ],
      stdio: [-1, 2, 2],
      passedFds: [
        { from: requests.read, to: requestFd },
        { from: replies.write, to: replyFd },
      ],
    }),
  );
  for (const fd of [requests.read, replies.write]) addon.closeFd(fd);
  const output = new Socket({ fd: requests.write, readable: false }).on('error', () => {});
  const lines = createInterface({ input: new Socket({ fd: replies.read, writable: false }) });
  const pending = new Map<number, Pending>();
  let nextId = 0;
  lines.on('line', (text) => {
    const reply = JSON.parse(text) as Reply;
    const waiting = pending.get(reply.id);
    if ('line' in reply) return waiting?.onLine?.(reply.line);
    pending.delete(reply.id);
    if ('error' in reply) waiting?.reject(new Error(reply.error));
    else waiting?.resolve(reply.result);
  });
  const gone = Promise.all([ended, new Promise((resolve) => lines.once('close', resolve))]).then(([end]) =>
    'kind' in end
      ? new Error(`the builder ended with exit code ${end.exitCode}`)
      : new Error(`the builder cannot start: ${end.message}. It needs user namespaces; see "stellwerk doctor"`),
  );
  return {
    ask: (name, task, onLine) =>
      new Promise<never>((resolve, reject) => {
        const id = nextId++;
        pending.set(id, { resolve: resolve as Pending['resolve'], reject, onLine });
        void gone.then(reject);
        output.write(`${JSON.stringify({ id, name, task } satisfies Request)}\n`);
      }),
    end() {
      output.destroy();
      return gone;
    },
  };
}
