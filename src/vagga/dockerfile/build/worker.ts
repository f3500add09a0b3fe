// The worker of a Dockerfile build: a process that is root of a user namespace, and sees the files of the host.

import { chmodSync, mkdirSync, readdirSync, rmSync, writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { errorText } from '../../../base/error-text.ts';
import { containerAddon, isFailure } from '../../../native/container.ts';
import { copy, makeWorkdir } from './copy.ts';
import { copyMatch, setOwner } from './copy-files.ts';
import { digestOfMatches } from './digests.ts';
import { listLayer } from './list-layer.ts';
import { Overlays } from './overlays.ts';
import { run } from './run.ts';
import { select } from './select.ts';
import { memoryFolder, type Reply, type Request, replyFd, requestFd, type Size, type Tasks } from './tasks.ts';
import { unpackBase } from './unpack-base.ts';

type Handlers = {
  readonly [Name in keyof Tasks]: (
    task: Parameters<Tasks[Name]>[0],
    onLine: (line: string) => void,
  ) => ReturnType<Tasks[Name]> | Promise<ReturnType<Tasks[Name]>>;
};

const session = process.argv[2] ?? '';
const overlays = new Overlays(session);
const stop = new AbortController();
const running = new Set<Promise<unknown>>();

function measure({ folder }: { readonly folder: string }): Size {
  const size = containerAddon().measureTree(join(folder, 'fs'));
  if (isFailure(size)) throw new Error(size.message);
  return size;
}

const handlers: Handlers = {
  async perform({ folder, lowers, action, inputs }, onLine) {
    const memory = join(session, memoryFolder);
    if (action.kind === 'copy') await copy(action, inputs, { overlays, lowers, folder });
    else {
      await overlays.writing(lowers, folder, (root) =>
        action.kind === 'run'
          ? run(action, inputs, { root, overlays, memory, onLine, signal: stop.signal })
          : makeWorkdir(root, action),
      );
    }
    return measure({ folder });
  },
  async unpack({ folder, lowers, layer, file }) {
    const lostOwners = await overlays.writing(lowers, folder, (root) => unpackBase(root, layer, file));
    return { ...measure({ folder }), lostOwners };
  },
  async makeCache({ folder, uid, gid, mode, first }) {
    const to = { root: join(folder, 'fs'), owner: null, chmod: null };
    const cache = join(to.root, 'cache');
    mkdirSync(cache, { recursive: true });
    setOwner(Buffer.from(cache), [uid, gid]);
    chmodSync(cache, mode);
    if (first !== null) {
      await overlays.reading(first.lowers, (root) => {
        for (const match of select(root, first.wanted))
          copyMatch({ root, mayChange: false }, match, to, '/cache', true);
      });
    }
    return measure({ folder });
  },
  digest: ({ lowers, wanted, memory }) =>
    overlays.reading(lowers, (root) => digestOfMatches(root, select(root, wanted), true, memory)),
  measure,
  list({ folder }) {
    listLayer(folder);
    return null;
  },
  async close({ remove }) {
    stop.abort();
    await Promise.allSettled(running);
    const own = readdirSync(session).flatMap((name) => (name === memoryFolder ? [] : join(session, name)));
    for (const path of [...own, ...remove]) rmSync(path, { recursive: true, force: true });
    return null;
  },
};

function send(reply: Reply): void {
  const bytes = Buffer.from(`${JSON.stringify(reply)}\n`);
  for (let at = 0; at < bytes.length;) at += writeSync(replyFd, bytes, at);
}

process.umask(0o022);
createInterface({ input: new Socket({ fd: requestFd, writable: false }) }).on('line', (text) => {
  const { id, name, task } = JSON.parse(text) as Request;
  const work = (async () => handlers[name](task as never, (line) => send({ id, line })))().then(
    (result) => send({ id, result }),
    (error) => send({ id, error: errorText(error) }),
  );
  if (name === 'close') return;
  running.add(work);
  void work.finally(() => running.delete(work));
});
