// Streams the log of a PostgreSQL into a folder, and tells the server what is durable there.
import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Connection, Submittable } from 'pg';
import { errorText } from '../../../base/error-text.ts';
import { isSameLog, isSegmentSize, type LogIdentity, parsePosition, positionText } from '../model/wal/segments.ts';
import type { FolderState, LogFolder } from './log-folder.ts';
import { LogFailure, LogWriter } from './log-writer.ts';
import { receiverName } from './names.ts';
import { closeSession, type Login, openSession, stateOf } from './session.ts';

export interface Steering {
  /** It takes the next one after a wrong password. Empty: the database does not run. */
  readonly logins: readonly Login[];
  /** Where the log of the copy on this host ends. Null: there is no such copy. */
  readonly base: (LogIdentity & { readonly end: number }) | null;
}

export type StreamNews =
  /** It has begun to acknowledge. */
  | { readonly kind: 'acknowledging' }
  | { readonly kind: 'disconnected'; readonly reason: string }
  /** The server has answered, for the first time in a session or after `unheard`. */
  | { readonly kind: 'connected' }
  | { readonly kind: 'unheard' }
  | { readonly kind: 'failed'; readonly why: LogFailure['why'] };

const retryMs = 500;
/** The server asks for a sign of life after half of this time. */
const senderTimeoutMs = 10_000;
/** An idle server sends nothing, so it is asked after this time. */
const askMs = 2_000;
/** Gossip needs about as long to lose a host. */
const unheardMs = 6_000;
const wrongPassword = '28P01';
const segmentRemoved = '58P01';
/** No rule admits the login, or its database is gone. A wrong password is not among them, because the holder sets it. */
const refusals = ['28000', '3D000'];
const messages = { data: 0x77, status: 0x72 } as const;
const dataHeaderBytes = 25;
const epochMs = Date.UTC(2000, 0, 1);

type CopyConnection = Connection & { sendCopyFromChunk(chunk: Buffer): void };

/** With `flushed` 0, the server does not count the receiver, but can still shut down. */
function statusMessage(written: number, flushed: number): Buffer {
  const message = Buffer.alloc(34);
  message.writeUInt8(messages.status);
  for (const [index, value] of [written, flushed, flushed, (Date.now() - epochMs) * 1000].entries())
    message.writeBigUInt64BE(BigInt(value), 1 + 8 * index);
  return message;
}

/** Its flag asks the server for an answer. */
function question(written: number, flushed: number): Buffer {
  return statusMessage(written, flushed).fill(1, 33);
}

export class LogStream {
  readonly #folder: LogFolder;
  readonly #epoch: number;
  readonly #tell: (news: StreamNews) => void;
  #steering: Steering = { logins: [], base: null };
  #client: Client | undefined;
  #onSteer: (() => void) | undefined;
  /** The server may still have the log since the copy. Then no further transfer is needed. */
  #triesBase = true;
  #isStopped = false;
  #refusals = 0;
  #isHeard = false;
  readonly #unheard = setTimeout(() => {
    this.#isHeard = false;
    this.#tell({ kind: 'unheard' });
  }, unheardMs);

  constructor(folder: LogFolder, epoch: number, tell: (news: StreamNews) => void) {
    [this.#folder, this.#epoch, this.#tell] = [folder, epoch, tell];
  }

  steer(steering: Steering): void {
    this.#steering = steering;
    this.#onSteer?.();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#unheard);
    if (this.#client !== undefined) closeSession(this.#client);
  }

  /** Ends after `stop`, or after a failure. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        const { logins } = this.#steering;
        const login = logins[this.#refusals % logins.length];
        if (login !== undefined) await this.#session(login);
      } catch (error) {
        if (stateOf(error) === wrongPassword) this.#refusals++;
        const why = this.#failureOf(error);
        if (why !== undefined) return this.#tell({ kind: 'failed', why });
        this.#tell({ kind: 'disconnected', reason: errorText(error) });
      }
      await sleep(retryMs);
    }
  }

  #failureOf(error: unknown): LogFailure['why'] | undefined {
    if (error instanceof LogFailure) return error.why;
    if (stateOf(error) === 'ENOSPC' || stateOf(error) === 'EDQUOT') return 'full';
    if (refusals.includes(stateOf(error) ?? '')) return 'refused';
    if (stateOf(error) !== segmentRemoved) return undefined;
    if (!this.#triesBase || this.#folder.state()?.acknowledged !== 0) return 'gap';
    this.#triesBase = false;
    rmSync(this.#folder.path, { recursive: true });
    return undefined;
  }

  async #session(login: Login): Promise<void> {
    const settings = [`wal_sender_timeout=${senderTimeoutMs}`];
    const client = await openSession(login, { name: receiverName(this.#epoch), replicates: true, settings });
    const silence = setTimeout(() => closeSession(client), 1.5 * senderTimeoutMs);
    this.#client = client;
    let writer: LogWriter | undefined;
    try {
      if (this.#isStopped) return;
      writer = await LogWriter.open(this.#folder, await this.#begin(client));
      await this.#stream(client, writer, silence.refresh());
    } finally {
      this.#onSteer = undefined;
      clearTimeout(silence);
      closeSession(client);
      await writer?.close();
    }
  }

  async #begin(client: Client): Promise<FolderState> {
    const [{ systemid, timeline, xlogpos }] = (await client.query('IDENTIFY_SYSTEM')).rows;
    const [{ setting }] = (await client.query("SELECT setting FROM pg_settings WHERE name = 'wal_segment_size'")).rows;
    const log = { system: `${systemid}`, timeline: Number(timeline), segmentBytes: Number(setting) };
    const [position, { base }] = [parsePosition(xlogpos), this.#steering];
    if (!isSegmentSize(log.segmentBytes) || !Number.isSafeInteger(position)) throw new LogFailure('gap');
    if (this.#folder.state() === null) {
      const from = this.#triesBase && base && isSameLog(base, log) ? Math.min(base.end, position) : position;
      this.#folder.create(log, from - (from % log.segmentBytes));
    }
    const state = this.#folder.state() as FolderState;
    if (!isSameLog(state.log, log)) throw new LogFailure('gap');
    return state;
  }

  /** It only rejects. */
  #stream(client: Client, writer: LogWriter, silence: NodeJS.Timeout): Promise<void> {
    const connection = client.connection as CopyConnection;
    let [isDue, hasEnded, hasData, wasAcknowledging] = [false, false, false, false];
    let flushed = 0;
    const asking = setTimeout(() => connection.sendCopyFromChunk(question(writer.written, flushed)), askMs);
    return new Promise((_, reject) => {
      const end = (error: unknown): void => {
        hasEnded = true;
        clearTimeout(asking);
        reject(error);
      };
      const guarded = (work: () => void): void => {
        try {
          if (!hasEnded && !this.#isStopped) work();
        } catch (error) {
          end(error);
        }
      };
      const answer = (): void => {
        const [position, { base }] = [writer.flush(), this.#steering];
        const isAcknowledging = base !== null && isSameLog(base, writer.log) && base.end >= writer.start;
        if (isAcknowledging) writer.noteAcknowledged(position);
        flushed = isAcknowledging ? position : 0;
        connection.sendCopyFromChunk(statusMessage(position, flushed));
        if (isAcknowledging && !wasAcknowledging) this.#tell({ kind: 'acknowledging' });
        // The server would keep counting on the last position.
        if (wasAcknowledging && !isAcknowledging) throw new Error('this host has no copy that the log continues');
        [isDue, wasAcknowledging] = [false, isAcknowledging];
      };
      // One sync serves all messages that have arrived meanwhile.
      const answerSoon = (): void => {
        if (!isDue) setImmediate(() => guarded(answer));
        isDue = true;
      };
      const take = (message: Buffer): void => {
        for (const timer of [silence, asking, this.#unheard]) timer.refresh();
        if (!hasData || !this.#isHeard) this.#tell({ kind: 'connected' });
        [hasData, this.#isHeard] = [true, true];
        if (message[0] === messages.data)
          writer.write(Number(message.readBigUInt64BE(1)), message.subarray(dataHeaderBytes));
        answerSoon();
      };
      this.#onSteer = () =>
        guarded(() => {
          const { base } = this.#steering;
          if (base !== null && isSameLog(base, writer.log)) writer.trim(base.end);
          if (hasData) answerSoon();
        });
      connection.once('replicationStart', () => connection.sendCopyFromChunk(question(writer.written, 0)));
      const command = `START_REPLICATION PHYSICAL ${positionText(writer.written)} TIMELINE ${writer.log.timeline}`;
      const stopped = (): void => end(new Error('the server has ended the stream'));
      client.query({
        submit: () => connection.query(command),
        handleCopyData: ({ chunk }: { readonly chunk: Buffer }) => guarded(() => take(chunk)),
        handleError: end,
        handleCommandComplete: stopped,
        handleReadyForQuery: stopped,
        handleRowDescription: stopped,
        handleDataRow: stopped,
      } as Submittable);
    });
  }
}
