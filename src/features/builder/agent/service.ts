// The agent's client of the builder's service (src/features/builder/service).

import { connect } from 'node:net';
import { tryParseJson } from '../../../base/json.ts';
import { tryParse } from '../../../base/schema.ts';
import { shortHostname } from '../../../base/short-hostname.ts';
import { socketPath } from '../model/places.ts';
import { allocatedBytes } from '../service/disk.ts';
import { lackOf, ownFiles } from '../service/lack.ts';
import { type ServiceRequest, taskEndSchema } from '../service/messages.ts';
import { marks, readLines } from '../service/protocol.ts';
import { maxLineBytes, type Task, type TaskEnd, type TaskListener, type TaskService } from '../task.ts';

/** The service ends a task at once, unless it is stuck. */
const stopMs = 30_000;

function ask(path: string, request: ServiceRequest, listener: TaskListener): Task {
  const socket = connect(path);
  const senders: (() => void)[] = [];
  const builder = `the builder of ${shortHostname()}`;
  let end: TaskEnd = {
    ...{ exit: null, cause: 'lost' },
    text: `${builder} has ended unexpectedly. Try again. For the reason, run there: journalctl -u 'stellwerk-builder@*'`,
  };
  socket.on('error', ({ syscall, code }: NodeJS.ErrnoException) => {
    if (syscall !== 'connect') return;
    const fix = 'run there: systemctl restart stellwerk-builder.socket';
    end = { exit: null, cause: 'unavailable', text: `${builder} does not answer (${code}); ${fix}` };
  });
  readLines(socket, maxLineBytes + 1, {
    line(bytes) {
      const [mark, rest] = [bytes.toString('latin1', 0, 1), bytes.toString('utf8', 1)];
      if (mark === marks.output) listener.line(rest);
      else if (mark === marks.error) listener.errorLine(rest);
      else if (mark === marks.room) senders.shift()?.();
      else if (mark === marks.end) {
        end = tryParse(taskEndSchema, tryParseJson(rest)) ?? end;
        socket.destroy();
      }
    },
    tooLong: () => socket.destroy(),
  });
  socket.write(`${JSON.stringify(request)}\n`);
  return {
    send(line) {
      if (!socket.writable) return Promise.resolve();
      socket.write(`${line}\n`);
      return new Promise((resolve) => senders.push(resolve));
    },
    stop() {
      if (!socket.writable) return;
      end = { exit: null, cause: 'cancelled', text: 'the build was cancelled' };
      socket.end();
      setTimeout(() => socket.destroy(), stopMs).unref();
    },
    ended: new Promise((resolve) =>
      socket.on('close', () => {
        for (const sender of senders.splice(0)) sender();
        resolve(end);
      }),
    ),
  };
}

export function installedService(path = socketPath): TaskService {
  return {
    start: (order, listener) => ask(path, { kind: 'task', order }, listener),
    lack: (program, limits) => lackOf(program, ownFiles, limits),
  };
}

/** A host that has never built starts no process. */
async function upkeep(request: ServiceRequest): Promise<void> {
  if (allocatedBytes() === 0) return;
  const { exit, text: reason } = await ask(socketPath, request, { line() {}, errorLine() {} }).ended;
  if (exit !== 0) throw new Error(reason ?? 'the builder has failed');
}

/** Deletes the workspace of an app or stage on this host, and the repository of an app. Rejects if they may be left. */
export function forget(app: string): Promise<void> {
  return upkeep({ kind: 'forget', app });
}

/** Deletes the caches that are too old, or whose space the host needs. */
export function trimCaches(): Promise<void> {
  return upkeep({ kind: 'trim' });
}
