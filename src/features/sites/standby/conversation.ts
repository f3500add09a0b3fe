// The leader's exchange with one other site: it keeps a connection, swaps reports, and paces the transfers.
import type { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.ts';
import { type Repeater, repeater } from '../../../base/repeater.ts';
import { type Caller, Channel, type Handlers } from '../../../sync/channel.ts';
import { readSiteReport, type SiteProtocol, type SiteReport, siteMessages } from './messages.ts';

export interface ConversationOptions {
  readonly site: string;
  readonly dial: () => Promise<Duplex | null>;
  /** Throws while this site has no schedule. */
  readonly report: (told: SiteReport | null) => SiteReport;
  readonly handlers: Omit<Handlers<SiteProtocol>, 'exchange'>;
  readonly onChange: () => void;
  readonly log: (line: string) => void;
}

type SiteChannel = Channel<SiteProtocol, SiteProtocol>;

const beatMs = 5_000;
/** Two missed beats, and the time that a report may wait behind data. */
const currentMs = 13_000;
const stallMs = 15_000;
/** The index of an image with a million files fits. */
const maxBytes = 64 * 2 ** 20;
/** A site that has lost its leader is tried again soon, because a switch may be waiting. */
const redialMs = 2_000;

export class Conversation implements Caller<SiteProtocol> {
  readonly #options: ConversationOptions;
  readonly #loop: Repeater;
  readonly #open = new Set<SiteChannel>();
  #channel: SiteChannel | null = null;
  #heardMs = Number.NEGATIVE_INFINITY;
  /** The last report that the other site has got, without its figures about copies. */
  #sent = '';
  #freeAtMs = 0;
  #isStopped = false;
  told: SiteReport | null = null;
  /** Why the last attempt has failed. */
  failure: { readonly text: string; readonly isRefused: boolean } | null = null;

  constructor(options: ConversationOptions) {
    this.#options = options;
    this.#loop = repeater(() => this.#beat(), options.log);
    this.#loop.wake();
  }

  get isCurrent(): boolean {
    return performance.now() - this.#heardMs < currentMs;
  }

  /** The own report may have changed. */
  wake(): void {
    // A failure is a change too, and its repetition must wait.
    if (this.#channel !== null && this.failure === null) this.#loop.wake();
  }

  accept(stream: Duplex): SiteChannel {
    const exchange: Handlers<SiteProtocol>['exchange'] = ({ report }) => {
      this.#hear(channel, report);
      return { report: this.#ownReport() };
    };
    const handlers = { ...this.#options.handlers, exchange };
    const channel: SiteChannel = new Channel<SiteProtocol, SiteProtocol>(stream, handlers, {
      messages: siteMessages,
      maxBytes,
      stallMs,
      idleMs: 3 * stallMs,
    });
    this.#open.add(channel);
    if (this.#isStopped) channel.close();
    void channel.closed.then(() => {
      this.#open.delete(channel);
      if (this.#channel !== channel) return;
      this.#channel = null;
      this.#loop.wake();
    });
    return channel;
  }

  call<M extends keyof SiteProtocol>(method: M, request: SiteProtocol[M][0]): Promise<SiteProtocol[M][1]> {
    return (
      this.#channel?.call(method, request) ??
      Promise.reject(new Error(`the site ${this.#options.site} is not connected`))
    );
  }

  /** Waits until the data that was fetched before has had its time. Returns a function for the size of this part. */
  async turn(mbit: number): Promise<(bytes: number) => void> {
    while (performance.now() < this.#freeAtMs) await sleep(this.#freeAtMs - performance.now());
    const startMs = performance.now();
    return (bytes) => {
      this.#freeAtMs = Math.max(this.#freeAtMs, startMs) + (8 * bytes) / (1000 * mbit);
    };
  }

  stop(): void {
    this.#isStopped = true;
    this.#loop.stop();
    for (const channel of this.#open) channel.close();
  }

  #ownReport(): SiteReport {
    const report = this.#options.report(this.told);
    this.#sent = gistOf(report);
    return report;
  }

  #hear(channel: SiteChannel, report: unknown): void {
    this.told = readSiteReport(report);
    [this.#channel, this.#heardMs, this.failure] = [channel, performance.now(), null];
    this.#options.onChange();
  }

  async #beat(): Promise<number> {
    try {
      const stream = this.#channel === null ? await this.#options.dial() : null;
      const channel = stream === null ? this.#channel : this.accept(stream);
      const dueMs = this.#heardMs + beatMs - performance.now();
      if (channel === null) return redialMs;
      if (stream === null && dueMs > 0 && gistOf(this.#options.report(this.told)) === this.#sent) return dueMs;
      try {
        this.#hear(channel, (await channel.call('exchange', { report: this.#ownReport() })).report);
      } finally {
        if (this.#channel !== channel) channel.close();
      }
      return 0;
    } catch (error) {
      this.#sent = '';
      this.failure = { text: errorText(error), isRefused: (error as { isRefused?: boolean }).isRefused === true };
      this.#options.onChange();
      return this.failure.isRefused ? beatMs : redialMs;
    }
  }
}

/** The progress of copies waits for the next beat. */
function gistOf(report: SiteReport): string {
  return JSON.stringify([
    { ...report, figures: null },
    Object.values(report.figures).map((each) => ({ ...each, bytes: 0, copies: null })),
  ]);
}
