import { scaled } from '../../base/time-scale.ts';
import type { Selection } from '../../sync/holders.ts';
import { namesOf } from '../../sync/image/path.ts';
import type { PlacedImages } from '../model/missing-images.ts';
import type { AppsState } from '../model/state.ts';
import { type AppNeeds, candidatesOf, type ImagePlan, imageNeeds, imagePlan } from './image-needs.ts';
import { keepLists, releaseKeepList } from './images.ts';

export interface HostImagesOptions {
  readonly hostname: string;
  readonly placed: () => PlacedImages;
  readonly select: (selection: Selection | null) => void;
  /** Asks for a call of `lists`. */
  readonly onChange: () => void;
}

type Lists = Readonly<Record<string, string>>;

/** Hosts learn of a new schedule at different times. Until all have it, two of them may rely on each other's copy. */
export const surplusMs = scaled(60_000);

/** Turns the schedule and the images that the hosts have into the keep lists of this host. */
export class HostImages {
  readonly #options: HostImagesOptions;
  readonly #borrowed = new Set<{ readonly path: string }>();
  #ofState:
    | { readonly state: AppsState; readonly common: Lists; readonly needs: readonly AppNeeds[] | null }
    | undefined;
  #ofPlaced: { readonly placed: PlacedImages; readonly plan: ImagePlan } | undefined;
  #surplusSince: ReadonlyMap<string, number> = new Map();

  constructor(options: HostImagesOptions) {
    this.#options = options;
  }

  /** False: each host has all images. */
  get isSelective(): boolean {
    return this.#ofState?.needs != null;
  }

  /** The host fetches the image and keeps it until the result is called. */
  borrow(path: string): () => void {
    const loan = { path };
    this.#borrowed.add(loan);
    this.#options.onChange();
    return () => void this.#borrowed.delete(loan);
  }

  /** By file name. A list that is absent stays as it is. A leader must have confirmed the state. */
  lists(state: AppsState, nowMs: number): Lists {
    const { hostname } = this.#options;
    const { common, needs } = this.#ofState?.state === state ? this.#ofState : this.#follow(state);
    if (needs === null) return common;
    const placed = this.#options.placed();
    // Sync is starting, so the host does not know which copies it has.
    if (placed[hostname] === undefined) return common;
    if (this.#ofPlaced?.placed !== placed) this.#ofPlaced = { placed, plan: imagePlan(needs, hostname, placed) };
    const { needed, scarce, surplus } = this.#ofPlaced.plan;
    this.#surplusSince = new Map(surplus.map((path) => [path, this.#surplusSince.get(path) ?? nowMs]));
    const waiting = [...this.#surplusSince].flatMap(([path, sinceMs]) => (nowMs - sinceMs < surplusMs ? [path] : []));
    const paths = new Set([...needed, ...scarce, ...waiting, ...[...this.#borrowed].map(({ path }) => path)]);
    const lines = [...paths].sort().map((path) => `${namesOf(path).join('/')}\n`);
    return { ...common, 'keep-apps': lines.join('') };
  }

  #follow(state: AppsState): { readonly common: Lists; readonly needs: readonly AppNeeds[] | null } {
    const needs = state.images === undefined ? null : imageNeeds(state, this.#options.hostname);
    this.#ofState = { state, common: needs === null ? keepLists(state) : releaseKeepList(state), needs };
    this.#ofPlaced = undefined;
    if (needs === null) this.#surplusSince = new Map();
    const folders = needs?.flatMap(({ app, urgent }) => (urgent.length > 0 ? [app] : []));
    this.#options.select(folders ? { share: 'apps', unlisted: 'releases', hosts: candidatesOf(state), folders } : null);
    return this.#ofState;
  }
}
