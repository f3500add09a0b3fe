import { holdersOf, type Selection } from '../holders.ts';
import { namesOf, shareOf } from '../image/path.ts';
import type { Catalog, Peer } from '../protocols.ts';
import { placedIn } from './catalog.ts';

/** What a node concludes from its selection. Without one, all nodes take all images. */
export class Choice {
  selection: Selection | null = null;
  readonly #hostname: string;
  readonly #catalogOf: (addr: string) => Catalog | undefined;
  readonly #listed = new WeakMap<readonly string[], readonly string[]>();

  constructor(hostname: string, catalogOf: (addr: string) => Catalog | undefined) {
    this.#hostname = hostname;
    this.#catalogOf = catalogOf;
  }

  covers(path: string): boolean {
    return this.selection?.share === shareOf(path);
  }

  /** Whether this node fetches a new image before anything needs it. */
  takes(path: string): boolean {
    if (this.selection === null || !this.covers(path)) return true;
    const { folders, hosts } = this.selection;
    return folders.includes(folderOf(path)) || holdersOf(folderOf(path), hosts).all.includes(this.#hostname);
  }

  /** The peers that may have the image. Those that have any image of its folder come first, and the holders among them. */
  sources(path: string, peers: readonly Peer[]): readonly Peer[] {
    if (this.selection === null || !this.covers(path)) return peers;
    const { able } = holdersOf(folderOf(path), this.selection.hosts);
    const prefix = `/${shareOf(path)}/${folderOf(path)}/`;
    const ranked = peers.flatMap((peer) => {
      const { ready = [], held = ready } = this.#catalogOf(peer.addr) ?? {};
      const rank = 2 * Number(held.some((each) => each.startsWith(prefix))) + Number(able.includes(peer.host));
      return rank === 0 ? [] : [{ peer, rank }];
    });
    return ranked.length === 0 ? peers : ranked.sort((a, b) => b.rank - a.rank).map(({ peer }) => peer);
  }

  /** The images of a peer for `Summary.ready`. */
  listed(catalog: Catalog): readonly string[] {
    const { selection } = this;
    if (selection === null) return placedIn(catalog);
    const { ready, held = [] } = catalog;
    const common = this.#listed.get(ready) ?? ready.filter((path) => shareOf(path) !== selection.unlisted);
    this.#listed.set(ready, common);
    return [...held, ...common];
  }
}

function folderOf(path: string): string {
  return namesOf(path)[0] ?? '';
}
