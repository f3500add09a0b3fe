// The links of several sites in virtual time, for `verwalter simulate` and `npm run sim`.
import type { Env } from '../base/env.ts';
import { eventQueue } from '../base/event-queue.ts';
import type { Random } from '../base/random.ts';
import { type LinkConfig, linkConfig } from './config.ts';
import type { Message } from './messages.ts';
import { type LinkEffect, type LinkEvent, type Links, type OwnFacts, startLinks } from './state.ts';
import { linksWakeMs, stepLinks } from './step.ts';

/** The network from one site to another. */
export interface Path {
  readonly isCut: boolean;
  readonly delayMs: number;
  /** Added to the delay at random. */
  readonly jitterMs: number;
  /** Probability for each segment. */
  readonly loss: number;
}

export interface VirtualOptions {
  readonly sites: readonly string[];
  readonly random: Random;
  readonly path: (from: string, to: string, atMs: number) => Path;
  /** The time of day in a site. */
  readonly wallMs: (site: string, atMs: number) => number;
  /** Tests pass faulty copies of these two. */
  readonly step?: typeof stepLinks | undefined;
  readonly config?: LinkConfig | undefined;
  readonly observe?: (keeper: LinkEndpoint, event: LinkEvent, effects: readonly LinkEffect[]) => void;
}

export interface LinkEndpoint {
  readonly links: Links;
  /** Its ends of connections, by their ids in `links`. */
  readonly ends: Map<string, End>;
  isRunning: boolean;
  wakeMs: number;
}

/** One end of a TCP connection, with the data that it has yet to send. Null stands for the end of the stream. */
interface End {
  readonly keeper: LinkEndpoint;
  readonly id: string;
  other: End | null;
  readonly unsent: (Message | null)[];
  /** Segments arrive in order. */
  arrivesMs: number;
  hasPower: boolean;
}

const minRetryMs = 200;
const maxRetryMs = 120_000;
/** When Linux repeats the first packet of a connection. */
const connectRetriesMs = [1_000, 2_000, 4_000];

export class VirtualLinks {
  nowMs = 0;
  readonly #options: VirtualOptions;
  readonly #queue = eventQueue<() => void>();
  readonly #keepers = new Set<LinkEndpoint>();
  #counter = 0;

  constructor(options: VirtualOptions) {
    this.#options = options;
  }

  /** A node begins to keep the links of its site. It dials all other sites. */
  start(site: string, node: string, facts: OwnFacts): LinkEndpoint {
    const self = { site, node, session: `s${++this.#counter}`, version: 'simulated' };
    const links = startLinks(this.#options.config ?? linkConfig, self, facts, this.#env(site));
    const keeper: LinkEndpoint = { links, ends: new Map(), isRunning: true, wakeMs: Number.POSITIVE_INFINITY };
    this.#keepers.add(keeper);
    this.tell(keeper, { kind: 'targets', targets: this.#options.sites.filter((other) => other !== site) });
    return keeper;
  }

  /** With power, the kernel still delivers what was sent and closes the connections. */
  stop(keeper: LinkEndpoint, hasPower: boolean): void {
    keeper.isRunning = false;
    this.#keepers.delete(keeper);
    for (const end of keeper.ends.values()) {
      end.hasPower = hasPower;
      this.#send(end, null);
    }
  }

  tell(keeper: LinkEndpoint, event: LinkEvent): void {
    if (!keeper.isRunning) return;
    const { links, ends } = keeper;
    const effects = (this.#options.step ?? stepLinks)(links, event, this.#env(links.self.site));
    this.#options.observe?.(keeper, event, effects);
    for (const effect of effects) {
      if (effect.kind === 'changed') continue;
      if (effect.kind === 'dial') this.#dial(this.#newEnd(keeper, effect.connection), effect.target, connectRetriesMs);
      else this.#send(ends.get(effect.connection), effect.kind === 'send' ? effect.message : null);
      if (effect.kind === 'close') ends.delete(effect.connection);
    }
    const wakeMs = Math.max(this.nowMs + 1, linksWakeMs(links, this.nowMs));
    if (wakeMs >= keeper.wakeMs) return;
    keeper.wakeMs = wakeMs;
    this.#queue.push(wakeMs, () => {
      if (keeper.wakeMs !== wakeMs) return;
      keeper.wakeMs = Number.POSITIVE_INFINITY;
      this.tell(keeper, { kind: 'tick' });
    });
  }

  runTo(atMs: number): void {
    while ((this.#queue.peekMs() ?? Number.POSITIVE_INFINITY) <= atMs) {
      const next = this.#queue.pop();
      this.nowMs = next?.atMs ?? atMs;
      next?.item();
    }
    this.nowMs = atMs;
  }

  #env(site: string): Env {
    return { nowMs: this.nowMs, wallMs: this.#options.wallMs(site, this.nowMs), random: this.#options.random };
  }

  #newEnd(keeper: LinkEndpoint, id: string): End {
    const end: End = { keeper, id, other: null, unsent: [], arrivesMs: 0, hasPower: true };
    keeper.ends.set(id, end);
    return end;
  }

  /** The delay of one segment; null if it is lost. */
  #pass(from: string, to: string): number | null {
    const { isCut, delayMs, jitterMs, loss } = this.#options.path(from, to, this.nowMs);
    const { random } = this.#options;
    return isCut || random() < loss ? null : delayMs + jitterMs * random();
  }

  #dial(end: End, target: string, [retryMs, ...later]: readonly number[]): void {
    if (!isOpen(end)) return;
    const { site } = end.keeper.links.self;
    const there = [...this.#keepers].filter(({ links }) => links.self.site === target);
    const acceptor = there[Math.floor(this.#options.random() * there.length)];
    const [outMs, backMs] = [this.#pass(site, target), this.#pass(target, site)];
    if (acceptor === undefined || outMs === null || backMs === null) {
      if (retryMs !== undefined) this.#queue.push(this.nowMs + retryMs, () => this.#dial(end, target, later));
      return;
    }
    // One round trip for TCP, one for TLS.
    this.#queue.push(this.nowMs + 2 * (outMs + backMs), () => {
      if (!isOpen(end)) return;
      const other = this.#newEnd(acceptor, `accepted ${++this.#counter}`);
      [end.other, other.other] = [other, end];
      this.tell(acceptor, { kind: 'connected', connection: other.id });
      this.tell(end.keeper, { kind: 'connected', connection: end.id });
    });
  }

  #send(end: End | undefined, message: Message | null): void {
    if (end?.other != null && end.unsent.push(message) === 1) this.#transmit(end, end.other, 0);
  }

  /** A lost segment is repeated after 200 ms or a round trip, doubled at each further loss. It holds back all others. */
  #transmit(end: End, other: End, lastRetryMs: number): void {
    const [from, to] = [end.keeper.links.self.site, other.keeper.links.self.site];
    for (let waitedMs = lastRetryMs; end.hasPower && end.unsent.length > 0; waitedMs = 0) {
      const delayMs = this.#pass(from, to);
      if (delayMs === null) {
        const retryMs = Math.max(minRetryMs, 2 * this.#options.path(from, to, this.nowMs).delayMs, 2 * waitedMs);
        if (retryMs < maxRetryMs) this.#queue.push(this.nowMs + retryMs, () => this.#transmit(end, other, retryMs));
        return;
      }
      const message = end.unsent.shift() ?? null;
      end.arrivesMs = Math.max(end.arrivesMs, this.nowMs + delayMs);
      this.#queue.push(end.arrivesMs, () => this.#receive(other, message));
    }
  }

  #receive(end: End, message: Message | null): void {
    if (!isOpen(end)) return;
    if (message === null) end.keeper.ends.delete(end.id);
    this.tell(
      end.keeper,
      message === null
        ? { kind: 'closed', connection: end.id, reason: 'the other side has closed the connection', isRefused: false }
        : { kind: 'message', connection: end.id, message },
    );
  }
}

function isOpen(end: End): boolean {
  return end.keeper.isRunning && end.keeper.ends.get(end.id) === end;
}
