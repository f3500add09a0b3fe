// One operation under one leader: it claims the record, runs the kind, and stores what the kind reports.

import { randomUUID } from 'node:crypto';
import pLimit from 'p-limit';
import * as v from 'valibot';
import { errorText } from '../../base/error-text.ts';
import type { Json } from '../../base/json.ts';
import { retry } from '../../base/retry.ts';
import { parse } from '../../base/schema.ts';
import type { WaitClock } from '../../client/clock.ts';
import type { ClusterApi } from '../../client/cluster.ts';
import { exitOf } from '../../client/exits.ts';
import type { RecordStore } from '../records/store.ts';
import type { Progress } from './api.ts';
import { Cancelled, Deposed, type OperationContext, type OperationKind } from './kind.ts';
import { operationRecords } from './records.ts';
import {
  bytesOf,
  claimedAt,
  lastLines,
  maxErrorLength,
  maxStateBytes,
  maxSteps,
  maxStoredOutputBytes,
  type Operation,
  type Output,
} from './state.ts';

export type AgentApi = Pick<ClusterApi, 'get' | 'post'> & Pick<OperationContext, 'exec'>;

export interface RunOptions {
  readonly records: Pick<RecordStore, 'get' | 'refresh' | 'advance'>;
  readonly hostname: string;
  readonly isLeader: () => boolean;
  readonly kinds: Readonly<Record<string, () => Promise<OperationKind>>>;
  /** The routes of this agent, with the rights of the starter. */
  readonly apiFor: (operation: Operation) => AgentApi;
  readonly clock: WaitClock;
}

/** A former leader may have made a few versions that nobody has seen. A claim or a start must exceed them. */
export const claimDistance = 1_000;
const retryMs = 1_000;
/** For followers of an operation that prints more at once than its record holds. */
const maxOutputBytes = 256 * 1024;

export class Run {
  readonly claim = randomUUID();
  /** Ahead of the record while a write is under way. */
  operation: Operation;
  progress: Progress | null = null;
  readonly #key: string;
  readonly #options: RunOptions;
  readonly #cancel = new AbortController();
  readonly #programs = new Set<{ close(): void }>();
  readonly #inTurn = pLimit(1);
  #phase: 'claiming' | 'running' | 'over' = 'claiming';
  #cancelledBy: string | null = null;
  #written: Operation | null = null;

  constructor(key: string, operation: Operation, options: RunOptions) {
    this.#key = key;
    this.#options = options;
    this.operation = operation;
  }

  get isOver(): boolean {
    return this.#phase === 'over';
  }

  /** Resolves when the result is stored, or another run has to continue. */
  async complete(load: () => Promise<OperationKind>): Promise<void> {
    try {
      await this.#claim();
      const result = await load()
        .then((kind) => {
          const stored = v.object({ input: kind.input, checkpoint: v.nullable(kind.checkpoint) });
          const { input, checkpoint } = parse(stored, this.operation);
          return kind.run(this.#context(checkpoint), input);
        })
        .then(
          (exit) => ({ exit }),
          (error: unknown) => ({
            exit: exitOf(error),
            isCancelled: error instanceof Cancelled,
            error: errorText(error).slice(0, maxErrorLength),
          }),
        );
      await this.#store({ ...result, endedMs: this.#options.clock.wallMs(), input: null, checkpoint: null });
    } catch (error) {
      if (!(error instanceof Deposed)) throw error;
    } finally {
      this.#end();
    }
  }

  /** Call after each change of the leadership or the records. */
  notice(): void {
    const { isLeader, records } = this.#options;
    if (!isLeader()) this.#end();
    if (this.#phase !== 'running') return;
    const stored = operationRecords.read(records.get(this.#key));
    if (stored?.claim !== this.claim) this.#end();
    else if (stored.cancelledBy !== null) this.cancel(stored.cancelledBy);
  }

  cancel(by: string): void {
    this.#cancelledBy ??= by;
    this.#cancel.abort(new Cancelled(`cancelled by ${by}`));
  }

  #end(): void {
    this.#phase = 'over';
    for (const program of this.#programs) program.close();
  }

  #requireClaim(): void {
    this.notice();
    if (this.isOver) throw new Deposed();
  }

  /** Repeats a request to the majority for as long as this run has the claim. */
  async #withMajority(request: () => Promise<void>): Promise<void> {
    let waiting: Progress | null = null;
    const attempt = (): Promise<void> => {
      this.#requireClaim();
      return request();
    };
    await retry(attempt, {
      when: (error) => !(error instanceof Deposed),
      pause: retryMs,
      clock: this.#options.clock,
      onRetry: (error) => {
        waiting = { text: `Waiting for the shared records: ${errorText(error)}` };
        this.progress = waiting;
      },
    });
    if (this.progress === waiting) this.progress = null;
    this.#requireClaim();
  }

  async #claim(): Promise<void> {
    const claimed = (value: Json): Json | undefined => {
      const stored = operationRecords.read(value);
      if (stored?.id !== this.operation.id || stored.exit !== null) return undefined;
      this.operation = claimedAt(stored, this.claim, this.#options.clock.wallMs());
      return jsonOf(this.operation);
    };
    await this.#withMajority(() => this.#options.records.advance(this.#key, claimed, claimDistance));
    if (!this.isOver) this.#phase = 'running';
    this.#requireClaim();
  }

  /** Changes that arrive during a write share the next one. */
  #store(change: Partial<Omit<Operation, 'app' | 'host'>>): Promise<void> {
    if (this.isOver) return Promise.reject(new Deposed());
    this.operation = { ...this.operation, ...change, activeMs: this.#options.clock.wallMs() };
    return this.#inTurn(async () => {
      const { operation } = this;
      if (operation === this.#written) return;
      const next = (value: Json): Json | undefined => {
        const stored = operationRecords.read(value);
        if (stored?.claim !== this.claim) return undefined;
        return jsonOf({
          ...operation,
          ...lastLines(operation, maxStoredOutputBytes),
          cancelledBy: stored.cancelledBy ?? this.#cancelledBy,
        });
      };
      await this.#withMajority(() => this.#options.records.advance(this.#key, next));
      this.#written = operation;
    });
  }

  #context(saved: unknown): OperationContext {
    const { records, clock, hostname, apiFor } = this.#options;
    const { id, by, input, startedMs } = this.operation;
    const api = apiFor(this.operation);
    const claimed = async <T>(work: () => Promise<T>): Promise<T> => {
      this.#requireClaim();
      return work().finally(() => this.#requireClaim());
    };
    // A leader that was frozen still believes that it leads, but the majority has the claim of its successor.
    const confirmed = <T>(work: () => Promise<T>): Promise<T> =>
      this.#withMajority(records.refresh).then(() => claimed(work));
    const add = (line: Output['lines'][number]): void => {
      const { lines, from } = this.operation;
      this.#store(lastLines({ lines: [...lines, line], from }, maxOutputBytes)).catch(() => {});
    };
    return {
      id,
      saved,
      formerMs: saved === null ? 0 : Math.max(0, Math.round(clock.wallMs() - startedMs)),
      signal: this.#cancel.signal,
      cluster: {
        user: by,
        targets: () => [hostname],
        clock: { ...clock, sleep: (ms) => claimed(() => clock.sleep(ms)) },
        get: (...words) => claimed(() => api.get(...words)),
        post: (...words) => confirmed(() => api.post(...words)),
      },
      step: async (name, checkpoint) => {
        if (bytesOf([input, checkpoint]) > maxStateBytes)
          throw new Error(`the checkpoint of the step "${name}" is larger than ${maxStateBytes} bytes`);
        const { steps } = this.operation;
        this.progress = null;
        await this.#store({ checkpoint, steps: steps.at(-1) === name ? steps : [...steps, name].slice(-maxSteps) });
      },
      print: (facts, ...lines) => add({ facts, text: lines.join('\n') }),
      warn: (text) => add({ text }),
      progress: (progress) => {
        this.progress = progress;
      },
      exec: (place, argv) =>
        confirmed(async () => {
          const program = await api.exec(place, argv);
          const forget = () => this.#programs.delete(program);
          this.#programs.add(program);
          program.ended.then(forget, forget);
          if (this.isOver) program.close();
          return program;
        }),
    };
  }
}

/** Drops what is undefined, because the signature of a record must survive its transfer. */
export function jsonOf(operation: Operation): Json {
  return JSON.parse(JSON.stringify(operation));
}
