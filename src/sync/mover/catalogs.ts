import type { Catalog, Peer } from '../protocols.ts';
import { readTickets } from '../trust/ticket.ts';
import { catalogDigest, halfDigest, heldDigest, placedIn, shortDigest } from './catalog.ts';
import { type Inventory, ticketsDigest } from './inventory.ts';
import type { Peers } from './peers.ts';

const limits = { maxBytes: 32 * 1024 * 1024, timeoutMs: 60_000 };
const retryMs = 3_000;
/** Gossip may deliver older digests for this long after a node has announced a new one. */
const announcedMs = 3_000;
const maxRemembered = 16;

/** A catalog without `held`, and its half of a digest. */
interface Common {
  readonly half: string;
  readonly catalog: Catalog;
}

/**
 * Finds tickets that this node has missed, and which images the peers have. Gossip carries a digest of each node's
 * catalog. Only an unknown digest causes a request, and only to one of the nodes that have it. If only the
 * second half of a digest is unknown, the node asks that peer for its short list `held`.
 */
export class Catalogs {
  readonly #peers: Peers;
  readonly #inventory: Inventory;
  readonly #onChange: () => void;
  /** By address. `state` is what was last compared: the peer's digest and our shares. */
  readonly #known = new Map<string, { readonly catalog: Catalog; readonly state: string }>();
  /** Recent catalogs whose tickets this node has seen, by `state`. For one with `held`, half of the digest counts. */
  readonly #seen = new Map<string, Catalog>();
  /** Digests by host name. */
  readonly #announced = new Map<string, { readonly digest: string; readonly timer: NodeJS.Timeout }>();
  readonly #busyAddrs = new Set<string>();
  readonly #busySubjects = new Set<string>();
  #shares = '';
  #placed: ReadonlySet<string> | null = null;

  constructor(peers: Peers, inventory: Inventory, onChange: () => void) {
    this.#peers = peers;
    this.#inventory = inventory;
    this.#onChange = onChange;
  }

  of(addr: string): Catalog | undefined {
    return this.#known.get(addr)?.catalog;
  }

  isPlacedAtPeer(path: string): boolean {
    if (this.#placed === null) {
      // Most peers share their list `ready`.
      const lists = new Set([...this.#known.values()].flatMap(({ catalog }) => [catalog.ready, catalog.held ?? []]));
      this.#placed = new Set([...lists].flat());
    }
    return this.#placed.has(path);
  }

  /** A peer has sent its digest ahead of gossip. */
  announced(host: string, digest: string): void {
    if (!this.#peers.all.some((peer) => peer.host === host)) return;
    clearTimeout(this.#announced.get(host)?.timer);
    const timer = setTimeout(() => {
      this.#announced.delete(host);
      this.compare();
    }, announcedMs);
    this.#announced.set(host, { digest, timer });
    this.compare();
  }

  compare(): void {
    const { catalog: own, digest: ownDigest } = this.#inventory;
    if (own === null) return;
    const present = new Set(this.#peers.all.map(({ addr }) => addr));
    for (const addr of this.#known.keys()) if (!present.has(addr)) this.#known.delete(addr);
    // A share that is new, has moved or has lost its tickets must be compared again.
    const shares = shortDigest(
      this.#inventory.shares.map(({ name, directory, images }) => [name, directory, images.length > 0]),
    );
    if (shares !== this.#shares) this.#seen.clear();
    this.#shares = shares;
    this.#remember(ownDigest ?? '', shares, own);
    for (const peer of this.#peers.all) {
      const digest = this.#announced.get(peer.host)?.digest ?? peer.digest;
      const state = `${digest} ${shares}`;
      const known = this.#known.get(peer.addr);
      if (known?.state === state || this.#busyAddrs.has(peer.addr)) continue;
      const half = digest.slice(0, halfDigest);
      const common = this.#seen.get(`${half} ${shares}`);
      const held = known?.catalog.held;
      const isHeldAsKnown = common && held && heldDigest(held) === digest.slice(halfDigest);
      const catalog = isHeldAsKnown ? { ...common, held } : this.#seen.get(state);
      // The digest may be outdated, and the scheduler must not stop what runs on an image that is still there.
      if (catalog !== undefined && !losesImages(known?.catalog, catalog, own))
        this.#known.set(peer.addr, { catalog, state });
      else if (common !== undefined) void this.#ask(peer, state, state, { half, catalog: common });
      else if (!this.#busySubjects.has(half)) void this.#ask(peer, state, half, null);
    }
    this.#placed = null;
    this.#onChange();
  }

  #remember(digest: string, shares: string, catalog: Catalog): void {
    const state = `${catalog.held === undefined ? digest : digest.slice(0, halfDigest)} ${shares}`;
    this.#seen.delete(state);
    this.#seen.set(state, catalog.held === undefined ? catalog : { shares: catalog.shares, ready: catalog.ready });
    for (const oldest of [...this.#seen.keys()].slice(0, -maxRemembered)) this.#seen.delete(oldest);
  }

  /** Other peers with the same `subject` are not asked meanwhile. */
  async #ask({ addr }: Peer, state: string, subject: string, common: Common | null): Promise<void> {
    const shares = this.#shares;
    const release = (busy: Set<string>, key: string): void => {
      busy.delete(key);
      this.compare();
    };
    this.#busyAddrs.add(addr);
    this.#busySubjects.add(subject);
    // A slow peer does not hold up the others with the same digest.
    const patience = setTimeout(release, 1_000, this.#busySubjects, subject);
    try {
      const { catalog, isConsistent } = await this.#fetch(addr, common);
      this.#known.set(addr, { catalog, state });
      if (isConsistent) this.#remember(catalogDigest(catalog), shares, catalog);
      this.#busyAddrs.delete(addr);
    } catch {
      // The peer is starting or has gone. Gossip reports a lasting failure.
      setTimeout(release, retryMs, this.#busyAddrs, addr);
    }
    clearTimeout(patience);
    release(this.#busySubjects, subject);
  }

  /** `isConsistent`: the peer has sent exactly the tickets of its catalog, so the answer holds for other nodes too. */
  async #fetch(
    addr: string,
    common: Common | null,
  ): Promise<{ readonly catalog: Catalog; readonly isConsistent: boolean }> {
    const peer = this.#peers.at(addr, 'questions');
    const { shares, ready, held, isAsKnown } = await peer.call('catalog', { known: common?.half ?? '' }, limits);
    const own = held === undefined ? {} : { held };
    if (isAsKnown === true && common !== null) return { catalog: { ...common.catalog, ...own }, isConsistent: false };
    const theirs = new Map(shares);
    let isConsistent = true;
    for (const [share, digest] of this.#inventory.catalog?.shares ?? []) {
      if (!theirs.has(share) || theirs.get(share) === digest) continue;
      const { tickets } = await peer.call('tickets', { share }, limits);
      isConsistent &&= ticketsDigest(tickets) === theirs.get(share);
      const stored = new Set(this.#inventory.signedTickets(share).map(({ signature }) => signature));
      this.#inventory.learn(readTickets(tickets.filter(({ signature }) => !stored.has(signature))));
    }
    return { catalog: { shares: [...theirs], ready, ...own }, isConsistent };
  }
}

/** Whether a peer seems to have lost an image that this node has. */
function losesImages(before: Catalog | undefined, after: Catalog, own: Catalog): boolean {
  if (before === undefined || after === own) return false;
  if (after.ready === own.ready && after.held === before.held) return false;
  const [remaining, here] = [new Set(placedIn(after)), new Set(placedIn(own))];
  return placedIn(before).some((path) => !remaining.has(path) && here.has(path));
}
