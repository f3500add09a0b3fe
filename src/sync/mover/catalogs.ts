import { isImagePath } from '../image/path.ts';
import type { Catalog, Peer } from '../protocols.ts';
import { readTickets } from '../trust/ticket.ts';
import { type Inventory, shortDigest } from './inventory.ts';
import type { Peers } from './peers.ts';

const limits = { mostBytes: 32 * 1024 * 1024, timeoutMs: 60_000 };
const retryMs = 3_000;

/**
 * Finds tickets that this node has missed, and which images the peers have. Gossip carries a digest of each node's
 * catalog. Nodes with equal digests exchange nothing.
 */
export class Catalogs {
  readonly #peers: Peers;
  readonly #inventory: Inventory;
  readonly #onChange: () => void;
  /** By address. `state` is what was last compared: the peer's digest and our shares. */
  readonly #known = new Map<string, { readonly catalog: Catalog; readonly state: string }>();
  readonly #busy = new Set<string>();

  constructor(peers: Peers, inventory: Inventory, onChange: () => void) {
    this.#peers = peers;
    this.#inventory = inventory;
    this.#onChange = onChange;
  }

  of(addr: string): Catalog | undefined {
    return this.#known.get(addr)?.catalog;
  }

  compare(): void {
    const own = this.#inventory.catalog;
    if (own === null) return;
    const ownDigest = shortDigest(own);
    const present = new Set(this.#peers.all.map(({ addr }) => addr));
    for (const addr of this.#known.keys()) if (!present.has(addr)) this.#known.delete(addr);
    // A share that is new, has moved or has lost its tickets must be compared again.
    const shares = shortDigest(
      this.#inventory.shares.map(({ name, directory, images }) => [name, directory, images.length > 0]),
    );
    for (const peer of this.#peers.all) {
      const state = `${peer.digest} ${shares}`;
      if (this.#known.get(peer.addr)?.state === state || this.#busy.has(peer.addr)) continue;
      if (peer.digest === ownDigest) this.#known.set(peer.addr, { catalog: own, state });
      else void this.#ask(peer, state);
    }
  }

  async #ask({ addr }: Peer, state: string): Promise<void> {
    this.#busy.add(addr);
    let pauseMs = 100;
    try {
      const peer = this.#peers.at(addr, 'questions');
      const { shares, ready } = await peer.call('catalog', {}, limits);
      const theirs = new Map(shares);
      for (const [share, digest] of this.#inventory.catalog?.shares ?? []) {
        if (!theirs.has(share) || theirs.get(share) === digest) continue;
        this.#inventory.learn(readTickets((await peer.call('tickets', { share }, limits)).tickets));
      }
      this.#known.set(addr, { catalog: { shares: [...theirs], ready: ready.filter(isImagePath) }, state });
    } catch {
      // The peer is starting or has gone. Gossip reports a lasting failure.
      pauseMs = retryMs;
    }
    setTimeout(() => {
      this.#busy.delete(addr);
      this.compare();
      this.#onChange();
    }, pauseMs);
  }
}
