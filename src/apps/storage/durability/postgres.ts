// The ports of `durability` for a real host: PostgreSQL, the threads of the receivers, and their files.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { errorText } from '../../../base/error-text.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { LogFolder } from '../../../features/databases/synchronous/log-folder.ts';
import type { Steering } from '../../../features/databases/synchronous/log-stream.ts';
import { type LogPlace, LogThread } from '../../../features/databases/synchronous/log-thread.ts';
import type { Login } from '../../../features/databases/synchronous/session.ts';
import { NewerFormat } from '../../../formats/table.ts';
import { threadProgram } from '../../../native/thread-program.ts';
import type { ReceptionFailure } from '../../model/durability.ts';
import { wayTo } from '../../model/ways.ts';
import type { StorageContext } from '../context.ts';
import { localPrimary } from './local-primary.ts';
import { agentAccounts, precedingAccounts } from './logins.ts';
import { type DurableVolume, keyText, type LogKey, serverOf } from './plan.ts';
import type { LogStore, Reception } from './receiver.ts';
import type { DurabilityPorts } from './shell.ts';

type Context = Pick<
  StorageContext,
  'storageDir' | 'configDir' | 'state' | 'containers' | 'cluster' | 'keys' | 'tree' | 'warn'
>;

/** A database that restarts is no problem of its receiver. */
const quietMs = 60_000;

export function postgresPorts(context: Context): DurabilityPorts {
  const file = join(context.storageDir, 'released-logs.json');
  return {
    releasesFile: {
      read: () => readFileSync(file, 'utf8'),
      write: (text) => replaceFile(file, text, { durable: true }),
    },
    newPrimary: () => localPrimary(context),
    store: logStore(context),
  };
}

function logStore(context: Context): LogStore {
  const root = join(context.storageDir, 'received-logs');
  const thread = new LogThread(threadProgram(new URL('./log-worker.cjs', import.meta.url)));
  const folderOf = (key: LogKey): LogFolder => new LogFolder(join(root, keyText(key)));
  return {
    list: () =>
      (existsSync(root) ? readdirSync(root) : []).flatMap((name) => {
        const [, id, generation, epoch] = /^(.+)\.(\d+)\.(\d+)$/.exec(name) ?? [];
        if (id === undefined) return [];
        const key = { id, generation: Number(generation), epoch: Number(epoch) };
        try {
          const state = folderOf(key).state();
          return state === null ? [] : { ...key, ...state };
        } catch (error) {
          // It continues no copy, so it stays only while its volume is lost or its epoch lasts.
          return {
            ...key,
            log: { system: '', timeline: 0, segmentBytes: 0 },
            start: 0,
            acknowledged: 0,
            isSealed: false,
            isUnreadable: true,
            ...(error instanceof NewerFormat && { newer: `${folderOf(key).path}: ${error.message}` }),
          };
        }
      }),
    receive: (key, onChange) => reception(context, thread, { folder: folderOf(key).path, epoch: key.epoch }, onChange),
    seal: (key) => folderOf(key).seal(),
    async read(received, from) {
      const folder = folderOf(received);
      const { end, isWhole } = await folder.verify(received, from);
      const open = () =>
        end > from ? Readable.from(folder.pieces(received.log, from, end), { objectMode: false }) : null;
      return { isWhole, open };
    },
    remove: (key) => rm(folderOf(key).path, { recursive: true, force: true }),
  };
}

function reception(context: Context, thread: LogThread, place: LogPlace, onChange: () => void): Reception {
  let isUnheard = false;
  let failure: ReceptionFailure | undefined;
  let trouble: { readonly reason: string; readonly sinceMs: number } | undefined;
  let last = '';
  const note = (reason: string): void => {
    trouble = { reason, sinceMs: trouble?.sinceMs ?? performance.now() };
  };

  const stream = thread.stream(place, {
    onNews(news) {
      if (news.kind === 'disconnected') return note(news.reason);
      if (news.kind === 'failed') failure = news.why;
      if (news.kind === 'unheard' || news.kind === 'connected') isUnheard = news.kind === 'unheard';
      if (!isUnheard) trouble = undefined;
      onChange();
    },
    onCrash(error) {
      context.warn(`the receiver of a log has failed: ${errorText(error)}`);
      note(errorText(error));
      last = '';
    },
  });

  function loginsFor(volume: DurableVolume): readonly Login[] {
    const [instance, state] = [serverOf(volume), context.state()];
    const way = state && wayTo(state, context.cluster.self.hostname, volume.identity.host);
    const port = instance?.door;
    if (!instance || port === undefined || !way) {
      trouble = undefined;
      return [];
    }
    const accounts = [...agentAccounts(context.keys, volume), ...precedingAccounts(context, volume, instance)];
    return accounts.map((account) => ({ host: way.address, port, ...account }));
  }

  return {
    steer(volume, base) {
      const steering: Steering = { logins: loginsFor(volume), base };
      if (JSON.stringify(steering) === last) return;
      stream.steer(steering);
      last = JSON.stringify(steering);
    },
    get failure() {
      return failure;
    },
    get isUnheard() {
      return isUnheard;
    },
    get problem() {
      return trouble && performance.now() - trouble.sinceMs >= quietMs ? trouble.reason : undefined;
    },
    stop: stream.stop,
  };
}
