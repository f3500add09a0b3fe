// The ports of `durability` for a real host: PostgreSQL, the threads of the receivers, and their files.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Worker } from 'node:worker_threads';
import { errorText } from '../../../base/error-text.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { postgres } from '../../../features/databases/postgres.ts';
import { LogFolder } from '../../../features/databases/synchronous/log-folder.ts';
import type { Steering, StreamNews } from '../../../features/databases/synchronous/log-stream.ts';
import { PostgresPrimary } from '../../../features/databases/synchronous/primary.ts';
import type { Login } from '../../../features/databases/synchronous/session.ts';
import type { ReceiverData } from '../../../features/databases/synchronous/worker.ts';
import { NewerFormat } from '../../../formats/table.ts';
import { openSecret } from '../../../lithos/secrets/secret.ts';
import { threadProgram } from '../../../native/thread-program.ts';
import { readPrivateKeys } from '../../../ssh/private-key.ts';
import type { ReceptionFailure } from '../../model/durability.ts';
import { containerName } from '../../model/state.ts';
import { wayTo } from '../../model/ways.ts';
import { keyFileOf } from '../../setup/keys.ts';
import type { StorageContext } from '../context.ts';
import type { Primary } from './guard.ts';
import { type DurableVolume, keyText, type LogKey, type ServerInstance, serverOf } from './plan.ts';
import type { LogStore, Reception } from './receiver.ts';
import type { DurabilityPorts } from './shell.ts';

type Context = Pick<StorageContext, 'storageDir' | 'configDir' | 'state' | 'containers' | 'cluster' | 'warn'>;

/** A database that restarts is no problem of its receiver. */
const quietMs = 60_000;

export function postgresPorts(context: Context): DurabilityPorts {
  const file = join(context.storageDir, 'released-logs.json');
  return {
    releasesFile: {
      read: () => readFileSync(file, 'utf8'),
      write: (text) => replaceFile(file, text, { durable: true }),
    },
    newPrimary: () => primaryOf(context),
    store: logStore(context),
  };
}

/** It keeps the last password, because opening one takes milliseconds. */
function accounts({ configDir }: Context) {
  let last: { readonly sealed: string; readonly password: string } | undefined;
  return ({ app }: DurableVolume, { process, password: sealed = '' }: ServerInstance): Omit<Login, 'host' | 'port'> => {
    if (last?.sealed !== sealed) {
      const read = readPrivateKeys(keyFileOf(configDir, 'secrets'));
      const opened = 'problem' in read ? { reasons: [read.problem] } : openSecret([sealed], read.keys, [app.name]);
      if ('reasons' in opened) throw new Error(`its password cannot be opened: ${opened.reasons.join('; ')}`);
      last = { sealed, password: opened.secret };
    }
    return { user: process.database?.environ?.POSTGRES_USER ?? 'postgres', password: last.password };
  };
}

function primaryOf(context: Context): Primary {
  const [server, accountOf] = [new PostgresPrimary(), accounts(context)];
  return {
    async look(volume) {
      const instance = serverOf(volume);
      const name = instance && containerName(volume.app.name, instance.key);
      const { phase, network } = context.containers().find((each) => each.name === name) ?? {};
      const isDraining = network?.door === 'draining';
      if (!instance || !network || !(isDraining ? server.isConnected : phase === 'running')) {
        server.close();
        return null;
      }
      server.use({ host: network.address, port: network.port ?? postgres.port, ...accountOf(volume, instance) });
      if (isDraining && (await server.leaveIfLast())) return null;
      const { hasWaiters, ...report } = await server.look(volume.identity.log?.epoch ?? 0);
      return { ...report, isReachable: hasWaiters || network.door === 'open', isEnding: isDraining };
    },
    await: (epoch) => server.await(epoch),
    barrier: (epoch) => server.barrier(epoch),
    close: () => server.close(),
  };
}

function logStore(context: Context): LogStore {
  const root = join(context.storageDir, 'received-logs');
  const program = threadProgram(new URL('./log-worker.cjs', import.meta.url));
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
    receive: (key, onChange) => reception(context, program, { folder: folderOf(key).path, epoch: key.epoch }, onChange),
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

function reception(context: Context, program: string, workerData: ReceiverData, onChange: () => void): Reception {
  const accountOf = accounts(context);
  let worker: Worker | null = null;
  let failure: ReceptionFailure | undefined;
  let trouble: { readonly reason: string; readonly sinceMs: number } | undefined;
  let last = '';
  const note = (reason: string): void => {
    trouble = { reason, sinceMs: trouble?.sinceMs ?? performance.now() };
  };

  function start(): Worker {
    const started = new Worker(program, { eval: true, workerData, resourceLimits: { maxYoungGenerationSizeMb: 4 } });
    started.on('message', (news: StreamNews) => {
      if (news.kind === 'disconnected') return note(news.reason);
      trouble = undefined;
      if (news.kind === 'failed') failure = news.why;
      if (news.kind !== 'connected') onChange();
    });
    started.on('error', (error) => {
      context.warn(`the receiver of a log has failed: ${errorText(error)}`);
      note(errorText(error));
      [worker, last] = [null, ''];
    });
    started.unref();
    return started;
  }

  function loginFor(volume: DurableVolume): Login | null {
    const [instance, state] = [serverOf(volume), context.state()];
    const way = state && wayTo(state, context.cluster.self.hostname, volume.identity.host);
    try {
      if (instance?.door !== undefined && way)
        return { host: way.address, port: instance.door, ...accountOf(volume, instance) };
      trouble = undefined;
    } catch (error) {
      note(errorText(error));
    }
    return null;
  }

  return {
    steer(volume, base) {
      const steering: Steering = { login: loginFor(volume), base };
      if (JSON.stringify(steering) === last) return;
      worker ??= start();
      worker.postMessage(steering);
      last = JSON.stringify(steering);
    },
    get failure() {
      return failure;
    },
    get problem() {
      return trouble && performance.now() - trouble.sinceMs >= quietMs ? trouble.reason : undefined;
    },
    async stop() {
      await worker?.terminate();
    },
  };
}
