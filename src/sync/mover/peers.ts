import type { Offender } from '../api.ts';
import { type Caller, Channel } from '../channel.ts';
import { connectMover } from '../connect.ts';
import { peerMessages } from '../messages.ts';
import { maxNetworkBytes, type Peer, type PeerProtocol } from '../protocols.ts';

/** Questions have their own connection, so that they do not wait behind pieces. */
export type Lane = 'data' | 'questions';

/** The other movers. Connections exist only while they are used. */
export class Peers {
  all: readonly Peer[] = [];
  readonly #key: Uint8Array | undefined;
  readonly #channels = new Map<string, Channel<PeerProtocol>>();
  readonly #offenders = new Map<string, Offender>();

  constructor(key: Uint8Array | undefined) {
    this.#key = key;
  }

  at(addr: string, lane: Lane): Caller<PeerProtocol> {
    if (this.#key === undefined)
      return { call: () => Promise.reject(new Error('sync between hosts needs a cluster key; run: stellwerk setup')) };
    const name = `${addr} ${lane}`;
    const known = this.#channels.get(name);
    if (known?.isOpen) return known;
    const channel = new Channel<PeerProtocol>(
      connectMover(addr, this.#key),
      {},
      { messages: peerMessages, maxBytes: maxNetworkBytes, stallMs: 10_000, idleMs: 10_000 },
    );
    this.#channels.set(name, channel);
    void channel.closed.then(() => this.#channels.get(name) === channel && this.#channels.delete(name));
    return channel;
  }

  hostOf(addr: string): string {
    return this.all.find((peer) => peer.addr === addr)?.host ?? addr;
  }

  /** The peer is not asked for data for this long. */
  blame(addr: string, reason: string, forMs: number): void {
    const until = Date.now() + forMs;
    if (until > (this.#offenders.get(addr)?.until ?? 0))
      this.#offenders.set(addr, { host: this.hostOf(addr), reason, until });
  }

  isTrusted(addr: string): boolean {
    return (this.#offenders.get(addr)?.until ?? 0) < Date.now();
  }

  trusted(): readonly Peer[] {
    return this.all.filter(({ addr }) => this.isTrusted(addr));
  }

  offenders(): readonly Offender[] {
    for (const addr of this.#offenders.keys()) if (this.isTrusted(addr)) this.#offenders.delete(addr);
    return [...this.#offenders.values()];
  }
}
