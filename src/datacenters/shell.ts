import { randomBytes } from 'node:crypto';
import type { Duplex } from 'node:stream';
import type { Env } from '../base/env.ts';
import type { DatacentersView } from './api.ts';
import { linkConfig } from './config.ts';
import { type DatacentersInput, datacentersInput } from './input.ts';
import { type Lines, openLines } from './lines.ts';
import type { LinkPort } from './port.ts';
import { type LinkEffect, type LinkEvent, type Links, type OwnFacts, type Self, startLinks } from './state.ts';
import { linksWakeMs, stepLinks } from './step.ts';
import { Traffic } from './traffic.ts';
import { dealKey, linksView } from './views.ts';

export interface KeeperOptions {
  readonly self: Omit<Self, 'session'>;
  readonly facts: OwnFacts;
  readonly port: Pick<LinkPort, 'dial'>;
  /** The scheduler should run. */
  readonly onChange: () => void;
}

function env(): Env {
  return { nowMs: performance.now(), wallMs: Date.now(), random: Math.random };
}

/** Connects step.ts to sockets and the clock, for as long as this node keeps the links of its site. */
export class LinkKeeper {
  readonly links: Links;
  readonly traffic = new Traffic();
  readonly #options: KeeperOptions;
  readonly #open = new Map<string, Pick<Lines, 'close'> & Partial<Lines>>();
  #granted: ReadonlyMap<string, number> = new Map();
  #accepted = 0;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(options: KeeperOptions) {
    this.#options = options;
    const self = { ...options.self, session: randomBytes(6).toString('hex') };
    this.links = startLinks(linkConfig, self, options.facts, env());
  }

  step(event: LinkEvent): void {
    if (this.#isStopped) return;
    const effects = stepLinks(this.links, event, env());
    clearTimeout(this.#timer);
    const nowMs = performance.now();
    this.#timer = setTimeout(() => this.step({ kind: 'tick' }), Math.max(1, linksWakeMs(this.links, nowMs) - nowMs));
    for (const effect of effects) this.#perform(effect);
    if (event.kind === 'output') this.#noteGrants(nowMs);
  }

  /** Takes a connection that another site has dialled, to this node or to another one of this site. */
  accept(stream: Duplex): void {
    this.#accepted += 1;
    this.#serve(`accepted ${this.#accepted}`, stream);
  }

  input(): DatacentersInput {
    return datacentersInput(this.links, performance.now());
  }

  view(lost: readonly string[]): Omit<DatacentersView, 'refused'> {
    const { links, traffic } = this;
    return linksView({ links, traffic, lost, granted: this.#granted, nowMs: performance.now() });
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    for (const each of this.#open.values()) each.close();
  }

  #noteGrants(nowMs: number): void {
    const keys = this.view([]).deals.flatMap((deal) => (deal.granted > 0 ? [dealKey(deal)] : []));
    this.#granted = new Map(keys.map((key) => [key, this.#granted.get(key) ?? nowMs]));
  }

  #perform(effect: LinkEffect): void {
    switch (effect.kind) {
      case 'dial': {
        const { connection, target } = effect;
        const socket = this.#options.port.dial(target, (...why) => this.#closed(connection, ...why));
        this.#open.set(connection, { close: () => socket.destroy() });
        socket.once('secureConnect', () => this.#serve(connection, socket));
        return;
      }
      case 'send':
        this.#open.get(effect.connection)?.send?.(effect.message);
        return;
      case 'close':
        this.#open.get(effect.connection)?.close();
        this.#open.delete(effect.connection);
        return;
      case 'changed':
        queueMicrotask(this.#options.onChange);
        return;
      default:
        effect satisfies never;
    }
  }

  #serve(connection: string, stream: Duplex): void {
    const lines = openLines(stream, {
      message: (message) => this.step({ kind: 'message', connection, message }),
      counted: (bytes) => {
        const site = this.links.connections.get(connection)?.hello?.site;
        if (site !== undefined) this.traffic.add(site, bytes, performance.now());
      },
      closed: (reason) => this.#closed(connection, reason, false),
    });
    this.#open.set(connection, lines);
    this.step({ kind: 'connected', connection });
  }

  #closed(connection: string, reason: string, isRefused: boolean): void {
    if (this.#open.delete(connection)) this.step({ kind: 'closed', connection, reason, isRefused });
  }
}

/** The id of the node that keeps the links. Without a leader, the site must still tell others that it is alive. */
export function keeperOf(leaderId: string | null, livingIds: readonly string[]): string | undefined {
  return leaderId ?? livingIds.toSorted()[0];
}
