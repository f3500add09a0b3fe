// The agent's side of worker.ts. All logs share one worker, because each would take several megabytes. It runs only while
// the host receives a log.
import { Worker } from 'node:worker_threads';
import type { Steering, StreamNews } from './log-stream.ts';

export interface LogPlace {
  readonly folder: string;
  readonly epoch: number;
}

export type ThreadRequest =
  | ({ readonly id: number; readonly kind: 'steer'; readonly steering: Steering } & LogPlace)
  | { readonly id: number; readonly kind: 'stop' };

export interface ThreadReply {
  readonly id: number;
  /** Null: the stream has stopped. */
  readonly news: StreamNews | null;
}

export interface StreamListener {
  onNews(news: StreamNews): void;
  /** The worker has failed. The next `steer` starts the stream again. */
  onCrash(error: unknown): void;
}

export interface RemoteStream {
  steer(steering: Steering): void;
  /** It acknowledges nothing and changes no file after this has resolved. */
  stop(): Promise<void>;
}

export class LogThread {
  readonly #program: string;
  /** The streams that the present worker has. */
  readonly #streams = new Map<number, StreamListener & { readonly stopped: PromiseWithResolvers<void> }>();
  #worker: Worker | null = null;
  #lastId = 0;

  constructor(program: string) {
    this.#program = program;
  }

  stream(place: LogPlace, listener: StreamListener): RemoteStream {
    const id = ++this.#lastId;
    return {
      steer: (steering) => {
        if (!this.#streams.has(id)) this.#streams.set(id, { ...listener, stopped: Promise.withResolvers() });
        this.#send({ id, kind: 'steer', steering, ...place });
      },
      stop: async () => {
        const stream = this.#streams.get(id);
        if (stream === undefined) return;
        // The process must not end while it waits for the answer.
        this.#worker?.ref();
        this.#send({ id, kind: 'stop' });
        await stream.stopped.promise;
        this.#worker?.unref();
      },
    };
  }

  #send(request: ThreadRequest): void {
    this.#worker ??= this.#start();
    this.#worker.postMessage(request);
  }

  #start(): Worker {
    const worker = new Worker(this.#program, { eval: true, resourceLimits: { maxYoungGenerationSizeMb: 4 } });
    let failure: unknown = new Error('its thread has ended');
    worker.on('message', ({ id, news }: ThreadReply) => {
      const stream = this.#streams.get(id);
      if (news !== null) return stream?.onNews(news);
      this.#streams.delete(id);
      stream?.stopped.resolve();
      if (this.#streams.size > 0 || this.#worker !== worker) return;
      this.#worker = null;
      void worker.terminate();
    });
    worker.on('error', (error) => {
      failure = error;
    });
    // Only now have its native threads ended too.
    worker.on('exit', () => {
      if (this.#worker !== worker) return;
      const streams = [...this.#streams.values()];
      this.#worker = null;
      this.#streams.clear();
      for (const { stopped, onCrash } of streams) {
        stopped.resolve();
        onCrash(failure);
      }
    });
    worker.unref();
    return worker;
  }
}
