import { request } from 'node:http';
import type { Socket } from 'node:net';
import { parseShallowJson } from '../base/shallow-json.ts';
import type { ConfigProblem } from '../config/problem.ts';
import type { RestartAnswer, TreeStatus } from './status.ts';

export interface ReloadAnswer {
  /** Instances that were started, stopped or replaced. */
  readonly changed: readonly string[];
  readonly problems: readonly ConfigProblem[];
}

export interface TreeClient {
  status(): Promise<TreeStatus>;
  /** What is to run by the configs as they were read last. */
  wanted(): Promise<readonly { readonly name: string; readonly instanceJson: string }[]>;
  /** Has the configs read now. */
  reload(): Promise<ReloadAnswer>;
  /** Restarts `SANDBOX/PROCESS.N`; does not wait for it. `by` goes into the tree's log. */
  restart(name: string, by: string): Promise<RestartAnswer>;
  /** Connects to a new session in `SANDBOX/PROCESS.N` (native/knot/session.hpp). The caller owns the connection. */
  exec(name: string, by: string): Promise<Socket>;
  /** Asks for the end of all containers and of the tree; does not wait for it. */
  shutdown(): Promise<void>;
}

/** It runs, and does not answer in time. */
export class TreeBusy extends Error {}

/** A busy host answers late; a tree that hangs is not waited for longer. */
const answerTimeoutMs = 5_000;

/** Asks the tree behind a `tree.sock`. Rejects with a text for people, which names the socket. */
export function treeClient(socketPath: string, timeoutMs = answerTimeoutMs): TreeClient {
  const ask = (method: string, path: string): Promise<unknown> =>
    new Promise((resolve, reject) => {
      // A new connection each time: the tree may just have closed an idle one.
      const asked = request({ socketPath, method, path, timeout: timeoutMs, agent: false }, (reply) => {
        const chunks: Buffer[] = [];
        reply.on('data', (chunk: Buffer) => chunks.push(chunk));
        reply.on('error', reject);
        reply.on('end', () => {
          const text = Buffer.concat(chunks).toString('utf8');
          if (reply.statusCode !== 200) return reject(new Error(`tree at ${socketPath}: ${errorIn(text)}`));
          try {
            resolve(parseShallowJson(text));
          } catch {
            reject(new Error(`tree at ${socketPath}: its answer is no JSON`));
          }
        });
      });
      asked.on('timeout', () => asked.destroy(new TreeBusy(`tree at ${socketPath}: no answer for ${timeoutMs} ms`)));
      asked.on('error', (error: NodeJS.ErrnoException) => reject(explain(socketPath, error)));
      asked.end();
    });
  return {
    status: async () => (await ask('GET', '/v1/status')) as TreeStatus,
    wanted: async () => {
      const { instances } = (await ask('GET', '/v1/config')) as { instances: { name: string; instanceJson: string }[] };
      return instances;
    },
    reload: async () => (await ask('POST', '/v1/reload')) as ReloadAnswer,
    restart: async (name, by) =>
      (await ask('POST', `/v1/restart/${name}?${new URLSearchParams({ by })}`)) as RestartAnswer,
    exec: (name, by) =>
      new Promise((resolve, reject) => {
        const asked = request({
          socketPath,
          path: `/v1/exec/${name}?${new URLSearchParams({ by })}`,
          headers: { connection: 'upgrade', upgrade: 'stellwerk-exec' },
          timeout: timeoutMs,
          agent: false,
        });
        asked.on('upgrade', (_reply, socket: Socket, head: Buffer) => {
          socket.setTimeout(0);
          if (head.length > 0) socket.unshift(head);
          resolve(socket);
        });
        asked.on('response', (reply) => {
          const chunks: Buffer[] = [];
          reply.on('data', (chunk: Buffer) => chunks.push(chunk));
          reply.on('error', reject);
          reply.on('end', () => reject(new Error(errorIn(Buffer.concat(chunks).toString('utf8')))));
        });
        asked.on('timeout', () => asked.destroy(new Error(`tree at ${socketPath}: no answer for ${timeoutMs} ms`)));
        asked.on('error', (error: NodeJS.ErrnoException) => reject(explain(socketPath, error)));
        asked.end();
      }),
    shutdown: async () => {
      await ask('POST', '/v1/shutdown');
    },
  };
}

/** The text of {"error": TEXT}; all of it if it has another form. */
function errorIn(text: string): string {
  try {
    const { error } = parseShallowJson(text) as { readonly error?: unknown };
    if (typeof error === 'string') return error;
  } catch {
    // Plain text, which a knot answers.
  }
  return text.trim();
}

function explain(socketPath: string, error: NodeJS.ErrnoException): Error {
  switch (error.code) {
    case 'ENOENT':
    case 'ECONNREFUSED':
      return new Error(`no tree is running at ${socketPath}`);
    case 'EACCES':
      return new Error(`${socketPath}: no permission; root, the tree's own user and control-users may use it`);
    case undefined:
      return error;
    default:
      return new Error(`tree at ${socketPath}: ${error.code}`);
  }
}
