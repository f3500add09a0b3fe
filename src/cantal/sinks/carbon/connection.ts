import { connect, type Socket } from 'node:net';
import { retryDelayMs } from '../backoff.ts';
import { lineQueue } from '../queue.ts';

/** The most lines that wait for a receiver. */
export const maxQueued = 10_000;
const writeTimeoutMs = 10_000;
/**
 * Limits of the bytes being sent. More are written up to the upper limit whenever fewer than the lower limit
 * remain. They are written in pieces, so that each accepted piece shows that a slow receiver is still reading.
 */
const lowWater = 60_000;
const highWater = 1_048_576;
const connectTimeoutMs = 10_000;
const keepAliveMs = 60_000;

export interface ConnectionStatus {
  /** "IP:PORT" */
  readonly address: string;
  readonly connected: boolean;
  /** Waiting lines, including those that are being written. */
  readonly queued: number;
  /** Lines accepted by the kernel. Lines lost with a broken connection are sent again. */
  readonly sent: number;
  readonly dropped: number;
  /** Error of the last failed connection; null: none has failed. */
  readonly lastError: string | null;
}

export interface CarbonConnection {
  /** Sends lines in addition to those of `more`. Also indicates that `more` may have lines. */
  send(lines: readonly Uint8Array[]): void;
  status(): ConnectionStatus;
  /** If connected, waits at most this long until queued lines are sent. */
  stop(graceMs: number): Promise<void>;
}

export interface ConnectionOptions {
  readonly host: string;
  readonly port: number;
  /** Uniform in [0, 1); default Math.random. */
  readonly random?: () => number;
  /** Default 10 s. */
  readonly writeTimeoutMs?: number;
  /** Called when the receiver is connected and no line is waiting. */
  readonly more?: MoreLines;
}

/** Returns the next lines; null: nothing to send now. */
export type MoreLines = () => Promise<readonly Uint8Array[] | null>;

/** A connection to one receiver that is opened again whenever it ends. Meanwhile lines wait in a limited queue. */
export function carbonConnection(options: ConnectionOptions): CarbonConnection {
  const { host, port, random = Math.random } = options;
  const patience = options.writeTimeoutMs ?? writeTimeoutMs;
  const queue = lineQueue(maxQueued);
  let socket: Socket | null = null;
  let connected = false;
  let inFlight = 0;
  let asking = false;
  let filling = true;
  let failures = 0;
  let sent = 0;
  let lastError: string | null = null;
  let stopped = false;
  let retry: NodeJS.Timeout | undefined;
  let watch: NodeJS.Timeout | undefined;
  let idle: (() => void) | null = null;

  const open = (): void => {
    const begunMs = performance.now();
    const mine = connect({ host, port, keepAlive: true, keepAliveInitialDelay: keepAliveMs });
    socket = mine;
    mine.unref();
    watch = setTimeout(() => mine.destroy(new Error('no connection in time')), connectTimeoutMs);
    mine.on('connect', () => {
      clearTimeout(watch);
      connected = true;
      flush();
    });
    // Carbon sends nothing. Reading is necessary to notice the end of the connection.
    mine.resume();
    mine.on('end', () => mine.destroy(new Error('the receiver closed the connection')));
    mine.on('error', (error) => {
      lastError = error.message;
    });
    mine.on('close', () => {
      clearTimeout(watch);
      if (connected && lastError === null) lastError = 'the connection ended';
      connected = false;
      socket = null;
      queue.giveBack();
      inFlight = 0;
      idle?.();
      if (stopped) return;
      // The delay counts from the start of the last attempt, however long that took to fail.
      retry = setTimeout(open, Math.max(0, retryDelayMs(failures, random()) - (performance.now() - begunMs)));
      failures += 1;
    });
  };

  const flush = (): void => {
    if (!connected || socket === null) return;
    if (inFlight < lowWater) filling = true;
    while (filling && connected) {
      const lines = queue.take(lowWater);
      if (lines === null) break;
      write(socket, lines);
      filling = inFlight < highWater;
    }
    if (inFlight > 0) return;
    idle?.();
    void askForMore();
  };

  /** Reads one interval of the past at a time, to limit the memory that a long outage needs. */
  const askForMore = async (): Promise<void> => {
    if (options.more === undefined || asking || stopped) return;
    asking = true;
    const lines = await options.more().catch((error: Error) => {
      lastError = error.message;
      return null;
    });
    asking = false;
    if (lines === null || stopped) return;
    queue.push(lines, 'unlimited');
    // Other work runs between two intervals.
    setImmediate(flush);
  };

  const write = (mine: Socket, blocks: readonly Uint8Array[]): void => {
    const size = blocks.reduce((sum, { length }) => sum + length, 0);
    if (inFlight === 0) watchWrites(mine);
    inFlight += size;
    const written = (error?: Error | null): void => {
      if (error || mine !== socket) return;
      clearTimeout(watch);
      failures = 0;
      sent += queue.confirm();
      inFlight -= size;
      if (inFlight > 0) watchWrites(mine);
      flush();
    };
    mine.cork();
    for (const [at, block] of blocks.entries()) mine.write(block, at === blocks.length - 1 ? written : undefined);
    mine.uncork();
  };

  const watchWrites = (mine: Socket): void => {
    watch = setTimeout(() => mine.destroy(new Error(`the receiver accepted nothing for ${patience} ms`)), patience);
  };

  open();
  return {
    send(lines) {
      // A receiver that keeps up gets a whole interval, however large it is.
      if (lines.length > 0) queue.push(lines, connected && queue.size === 0 ? 'unlimited' : 'limited');
      flush();
    },
    status: () => ({
      address: host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`,
      connected,
      queued: queue.size,
      sent,
      dropped: queue.dropped,
      lastError,
    }),
    async stop(graceMs) {
      stopped = true;
      clearTimeout(retry);
      if (connected && queue.size > 0) {
        await new Promise<void>((resolve) => {
          const timer = setTimeout(resolve, graceMs);
          idle = () => {
            clearTimeout(timer);
            resolve();
          };
        });
      }
      clearTimeout(watch);
      socket?.destroy();
    },
  };
}
