import { setTimeout as sleep } from 'node:timers/promises';
import { UsageError } from '../../client/exits.ts';
import { type Failure, unreachableText } from '../../client/unreachable.ts';
import { fingerprintOf } from '../../ssh/public-key.ts';
import type { NodeView } from '../api.ts';
import type { Accepted, SyncRefusal } from '../protocols.ts';
import type { Greeting } from '../trust/greeting.ts';
import { readTicket, type Ticket, type TicketFields, ticketText } from '../trust/ticket.ts';
import { PushFailure } from './failure.ts';
import { type Gate, openGate } from './gate.ts';
import { type Outcome, outcomeOf, type Wait } from './outcome.ts';
import type { Scan } from './scan.ts';
import { Sender } from './sender.ts';
import type { AnySigner, Signers } from './signer.ts';

export interface UploadOptions {
  readonly path: string;
  readonly mode: Ticket['mode'];
  /** Null for a removal. */
  readonly scan: Scan | null;
  /** From sentIndexesFolder. Absent: the index is sent whole. */
  readonly sentIndexes?: string;
  /** From resolveTargets. */
  readonly targets: readonly string[];
  /** For a caller that already has a connection to the target. */
  readonly openGate?: typeof openGate;
  readonly sign: AnySigner | Signers;
  readonly wait: Wait;
  /** The deadline. */
  readonly signal: AbortSignal;
  readonly onEvent: (event: UploadEvent) => void;
}

export type UploadEvent =
  | { readonly kind: 'accepted'; readonly target: string; readonly signer: string; readonly fingerprint: string }
  | { readonly kind: 'lost'; readonly target: string; readonly reason: string }
  | {
      readonly kind: 'progress';
      readonly outcome: Outcome;
      readonly nodes: readonly NodeView[];
      readonly safe: boolean;
      readonly sentBytes: number;
    };

interface Presented {
  readonly sign: AnySigner;
  readonly ticket: Ticket;
  readonly answer: Accepted | SyncRefusal;
}

/** With several targets, an upload that makes no progress tries the next one. */
const stuckMs = 15_000;

/** Uploads through the first node that answers, and through the next if it is lost. Rejects with a PushFailure. */
export function upload(options: UploadOptions): Promise<void> {
  return new Upload(options).run();
}

class Upload {
  readonly #options: UploadOptions;
  readonly #sender: Sender;
  /** The next node gets the same ticket, unless it needs another key. */
  #made: Omit<Presented, 'answer'> | null = null;
  #gate: Gate | null = null;
  #outcome: Outcome | null = null;

  constructor(options: UploadOptions) {
    this.#options = options;
    this.#sender = new Sender(options.scan, options.sentIndexes);
  }

  async run(): Promise<void> {
    const { targets, signal, onEvent } = this.#options;
    const close = (): void => this.#gate?.close();
    const failures: Failure[] = [];
    for (let turn = 0; !signal.aborted; turn++) {
      const target = targets[turn % targets.length] ?? '';
      this.#gate = (this.#options.openGate ?? openGate)(target, this.#sender.handlers);
      signal.addEventListener('abort', close, { once: true });
      try {
        await this.#follow(this.#gate, await this.#submit(this.#gate, target));
        return;
      } catch (error) {
        if (error instanceof PushFailure || error instanceof UsageError) throw error;
        if (signal.aborted) break;
        const reason = (error as Error).message;
        const message = reason.includes(`${target}: `) ? reason : `${target}: ${reason}`;
        if (this.#outcome === null && failures.push({ target, message }) === targets.length) {
          throw new PushFailure('unreachable', unreachableText(failures, 'no host answered'));
        }
        onEvent({ kind: 'lost', target, reason });
      } finally {
        signal.removeEventListener('abort', close);
        close();
      }
      if ((turn + 1) % targets.length === 0) await sleep(1_000);
    }
    throw new PushFailure('deadline', this.#shortfall('the deadline has passed, and '));
  }

  #shortfall(prefix: string): string {
    const { ready = 0, total = 0, others = [] } = this.#outcome ?? {};
    const { path, mode } = this.#options;
    return [
      `${prefix}${path} is ${mode === 'remove' ? 'removed' : 'ready'} on ${ready} of ${total} hosts`,
      ...others,
    ].join('\n  ');
  }

  async #signed(cluster: string, mode: Ticket['mode'], sign: AnySigner): Promise<Ticket> {
    const { path, scan } = this.#options;
    const { id = '', bytes = 0, indexBytes = 0 } = mode === 'remove' ? {} : (scan ?? {});
    const fields: TicketFields = { cluster, path, mode, id, bytes, indexBytes, time: Date.now() };
    const ticket = readTicket(await sign(ticketText(fields)));
    if (ticket === null) throw new PushFailure('usage', `no valid ticket can be made for ${path}`);
    return ticket;
  }

  /** Tries the keys in turn. If none is accepted, the refusal of the first one counts. */
  async #present(gate: Gate, target: string, greeting: Greeting): Promise<Presented> {
    const { sign: given, mode } = this.#options;
    let first: Presented | undefined;
    let failure: unknown;
    for (const sign of typeof given === 'function' ? [given] : given.at(target, greeting)) {
      let ticket: Ticket;
      try {
        ticket = this.#made?.sign === sign ? this.#made.ticket : await this.#signed(greeting.cluster, mode, sign);
      } catch (error) {
        failure ??= error;
        continue;
      }
      if (ticket.key === first?.ticket.key) continue;
      if (first === undefined) this.#made ??= { sign, ticket };
      const answer = await gate.submit({ ticket: ticket.signed });
      if (answer.kind === 'accepted' || answer.code !== 'key') return { sign, ticket, answer };
      first ??= { sign, ticket, answer };
    }
    if (first === undefined) throw failure;
    return first;
  }

  async #submit(gate: Gate, target: string): Promise<Ticket> {
    const { mode, onEvent } = this.#options;
    const greeting = await gate.cluster({});
    let { sign, ticket, answer } = await this.#present(gate, target, greeting);
    if (answer.kind === 'refused' && answer.isUnfinished === true && this.#outcome === null) {
      // An abandoned or refused upload must not block its name.
      await gate.submit({ ticket: (await this.#signed(greeting.cluster, 'remove', sign)).signed });
      ticket = await this.#signed(greeting.cluster, mode, sign);
      answer = await gate.submit({ ticket: ticket.signed });
    }
    this.#made = { sign, ticket };
    if (answer.kind === 'refused') throw new PushFailure('refused', `refused by ${target}: ${answer.error}`);
    onEvent({ kind: 'accepted', target, signer: answer.signer, fingerprint: fingerprintOf(ticket.key) });
    return ticket;
  }

  async #follow(gate: Gate, ticket: Ticket): Promise<void> {
    const { wait, onEvent, targets, signal } = this.#options;
    const startMs = performance.now();
    for (let movedMs = startMs; ;) {
      signal.throwIfAborted();
      const askedMs = performance.now();
      const image = await gate.progress({});
      if (this.#sender.failure !== null) throw this.#sender.failure;
      const { nodes, safe } = image;
      const outcome = outcomeOf(image, ticket, wait);
      this.#outcome = outcome;
      onEvent({ kind: 'progress', outcome, nodes, safe, sentBytes: this.#sender.sentBytes });
      if (outcome.kind === 'done') return;
      const isStuck =
        nodes.some(({ state }) => state === 'waits: source') && nodes.every(({ reason }) => reason !== null);
      // The node that receives the upload has refused it before the content, so no other node can get it.
      const isHopeless = isStuck && nodes.some(({ state }) => state === 'refused');
      if (!isStuck) movedMs = performance.now();
      const givesUp = performance.now() - movedMs > stuckMs;
      if (outcome.kind === 'failed' || (givesUp && isHopeless)) throw new PushFailure('refused', this.#shortfall(''));
      if (givesUp && targets.length > 1) throw new Error('it does not take the image');
      // The node delays its answer while there is work, so this pauses only if nothing happens.
      await sleep(Math.max(0, askedMs + Math.min(400, (askedMs - startMs) / 10) - performance.now()));
    }
  }
}
