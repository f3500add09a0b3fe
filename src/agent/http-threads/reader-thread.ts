import { Worker } from 'node:worker_threads';
import type { FromOwner, ToOwner } from './protocol.ts';

export interface ReaderPlace {
  /** The bundled reader.ts as returned by threadProgram(). */
  readonly program: string;
  readonly data: ReaderData;
}

/** The thread's `workerData`: requests refer to routes and streams by their index in these lists. */
export interface ReaderData {
  readonly own: unknown;
  /** "GET /metrics" */
  readonly routes: readonly string[];
  readonly streams: readonly string[];
}

/** Reports an error in a stream. */
export interface ReaderReport {
  readonly kind: 'report';
  readonly what: string;
  readonly error: string;
}

export interface ReaderThreadOptions extends ReaderPlace {
  readonly receive: (message: FromOwner) => void;
  /** The thread has ended, and with it all open requests. */
  readonly lost: (why: string) => void;
  readonly report: (what: string, error: unknown) => void;
}

export interface ReaderThread {
  /** Starts the thread if it is not running. */
  post(message: ToOwner): void;
  /** No client is connected. The thread ends after some time without requests. */
  rest(): void;
  counts(): { readonly running: boolean; readonly starts: number };
  stop(): Promise<void>;
}

/** Longer than the interval between two scrapes, because a new thread must first read the names of all series. */
const idleMs = 150_000;
/** Enough for a million series. Beyond it the thread ends, but not the agent. */
const maxHeapMb = 1_024;

/** Manages the thread that answers from the scanner's store. It runs only while there are requests. */
export function readerThread({ program, data, receive, lost, report }: ReaderThreadOptions): ReaderThread {
  let worker: Worker | null = null;
  let usedMs = 0;
  let starts = 0;

  const start = (): Worker => {
    starts += 1;
    const started = new Worker(program, {
      eval: true,
      workerData: data,
      resourceLimits: { maxOldGenerationSizeMb: maxHeapMb, maxYoungGenerationSizeMb: 8 },
    });
    started.on('message', (message: FromOwner | ReaderReport) => {
      if (message.kind === 'report') report(message.what, message.error);
      else if (worker === started) receive(message);
    });
    let failure: unknown = null;
    started.on('error', (error) => {
      failure = error;
    });
    started.on('exit', (code) => {
      if (worker !== started) return;
      worker = null;
      report(
        'the thread that reads metrics has ended and will be started again',
        failure ?? new Error(`exit code ${code}`),
      );
      lost('the thread that reads metrics has failed: try again');
    });
    return started;
  };

  const stop = async (): Promise<void> => {
    const old = worker;
    worker = null;
    await old?.terminate();
  };

  return {
    post(message) {
      usedMs = performance.now();
      worker ??= start();
      worker.postMessage(message);
    },
    rest() {
      if (worker !== null && performance.now() - usedMs > idleMs) void stop();
    },
    counts: () => ({ running: worker !== null, starts }),
    stop,
  };
}
