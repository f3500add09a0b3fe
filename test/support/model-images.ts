import { HostImages } from '../../src/apps/host/host-images.ts';
import type { PlacedImages } from '../../src/apps/model/missing-images.ts';
import { Choice } from '../../src/sync/mover/choice.ts';
import type { ModelCluster } from './model-cluster.ts';

interface ImageHost {
  readonly images: HostImages;
  readonly choice: Choice;
  placed: readonly string[];
  /** Counts the images that it has fetched. */
  fetched: number;
}

/** Gives each host of a model cluster its own images. The hosts decide with the real code, and a fetch takes one step. */
export class ModelImages {
  readonly hosts = new Map<string, ImageHost>();
  /** Nothing arrives on these hosts. */
  readonly stalled = new Set<string>();
  readonly #cluster: ModelCluster;
  /** Until when `keep-recent` keeps each upload. */
  readonly #recent = new Map<string, number>();
  #placed: PlacedImages = {};

  constructor(cluster: ModelCluster) {
    this.#cluster = cluster;
    for (const hostname of cluster.hosts.keys()) {
      const choice = new Choice(hostname, () => undefined);
      const images = new HostImages({
        hostname,
        placed: () => this.#placed,
        select(selection) {
          choice.selection = selection;
        },
        onChange() {},
      });
      this.hosts.set(hostname, { images, choice, placed: [], fetched: 0 });
    }
    cluster.imagesOn = (name) => (cluster.hosts.get(name)?.isDead ? undefined : this.hosts.get(name)?.placed);
  }

  /** The living hosts that have the image. */
  copiesOf(path: string): readonly string[] {
    return this.#living().flatMap(([name, { placed }]) => (placed.includes(path) ? [name] : []));
  }

  /** Distributes what has been uploaded since the last call. */
  distribute(): void {
    const fresh = [...this.#cluster.images];
    this.#cluster.images.clear();
    for (const path of fresh) this.#recent.set(path, this.#cluster.nowMs + 600_000);
    for (const [name, host] of this.#living()) {
      const taken = fresh.filter((path) => host.choice.takes(path));
      if (!this.stalled.has(name)) this.#place(host, [...host.placed, ...taken]);
    }
  }

  /** Each host writes its keep list, and sync follows it. Returns whether any host has fetched or deleted an image. */
  step(): boolean {
    const { state, nowMs } = this.#cluster;
    const living = this.#living();
    const before = Object.fromEntries(living.map(([name, { placed }]) => [name, placed]));
    const available = new Set(Object.values(before).flat());
    this.#placed = before;
    for (const [name, host] of living) {
      const lines = host.images.lists(state, nowMs)['keep-apps']?.split('\n') ?? [];
      const listed = lines.map((line) => `/apps/${line}`).filter((path) => available.has(path));
      const recent = host.placed.filter((path) => (this.#recent.get(path) ?? 0) > nowMs);
      const arrived = this.stalled.has(name) ? listed.filter((path) => host.placed.includes(path)) : listed;
      this.#place(host, [...arrived, ...recent]);
    }
    return living.some(([name, { placed }]) => placed !== before[name]);
  }

  #place(host: ImageHost, paths: readonly string[]): void {
    const [next, former] = [new Set(paths), new Set(host.placed)];
    const added = [...next].filter((path) => !former.has(path)).length;
    host.fetched += added;
    if (added > 0 || next.size !== former.size) host.placed = [...next].sort();
  }

  #living(): readonly (readonly [string, ImageHost])[] {
    return [...this.hosts].filter(([name]) => this.#cluster.hosts.get(name)?.isDead === false);
  }
}
