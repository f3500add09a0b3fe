import type { ImageView, Progress } from '../api.ts';
import type { ImageRef, StoredImage } from '../protocols.ts';
import { Fetch, type FetchContext } from './fetch.ts';

/** Further images wait, unless a container or an uploader is waiting for them. */
const mostAtOnce = 2;

/** Runs a fetch for each image that the placer wants, the most urgent first. */
export class Fetches {
  readonly running = new Map<string, Fetch>();
  readonly #context: FetchContext;
  /** Since when each path has had its state. */
  readonly #since = new Map<string, { readonly state: string; readonly time: number }>();

  constructor(context: FetchContext) {
    this.#context = context;
  }

  of({ path, id }: ImageRef): Fetch | undefined {
    const fetch = this.running.get(path);
    return fetch?.image.id === id ? fetch : undefined;
  }

  update(images: ReadonlyMap<string, StoredImage>): void {
    for (const [path, fetch] of this.running) {
      const image = images.get(path);
      if (image?.state === 'wanted' && image.id === fetch.image.id) continue;
      fetch.cancel();
      this.running.delete(path);
    }
    const isUrgent = (image: StoredImage): boolean => image.isUrgent || this.#context.uploaders(image).size > 0;
    const waiting = [...images.values()].filter(({ state, path }) => state === 'wanted' && !this.running.has(path));
    // A fetch that is stuck does not hold up the others.
    let active = [...this.running.values()].filter((fetch) => fetch.progress().reason === null).length;
    for (const image of waiting.sort((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)) || b.time - a.time)) {
      if (active >= (isUrgent(image) ? 2 : 1) * mostAtOnce) break;
      this.running.set(image.path, new Fetch(image, this.#context));
      active += 1;
    }
  }

  view(image: StoredImage): ImageView {
    const { path, id, bytes, time, signer } = image;
    return { path, id, bytes, time, signer, ...(this.of(image)?.progress() ?? this.#resting(image)) };
  }

  #resting({ path, time, state, reason, since, isComplete }: StoredImage): Progress {
    const known = this.#since.get(path);
    const current = known?.state === `${state} ${time}` ? known : { state: `${state} ${time}`, time: Date.now() };
    this.#since.set(path, current);
    const rest = { since: since ?? current.time, percent: isComplete ? 100 : 0, rate: 0 };
    return state === 'wanted'
      ? { state: 'waits: limit', reason: 'other images are fetched first', ...rest }
      : { state, reason, ...rest };
  }
}
