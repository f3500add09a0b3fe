import type { ImageView, Progress } from '../api.ts';
import type { ImageRef, StoredImage } from '../protocols.ts';
import { isAbandoned, mayBeWithdrawn, type Prospect } from './abandoned.ts';
import type { Choice } from './choice.ts';
import { Fetch, type FetchContext } from './fetch.ts';

/** Further images wait, unless a container or an uploader is waiting for them. */
const maxAtOnce = 2;

export interface FetchesContext extends FetchContext {
  isPlacedAtPeer(path: string): boolean;
  readonly choice: Pick<Choice, 'covers' | 'takes'>;
}

/** A wanted image, by the time of its ticket. */
interface WantedImage extends Prospect {
  readonly time: number;
  readonly isWithdrawn: boolean;
  /** An uploader has chosen this node, which may be the only source for the others. */
  readonly hadUploader: boolean;
  /** Other nodes take it. */
  readonly isDeclined: boolean;
}

/**
 * Runs a fetch for each image that the placer wants, the most urgent first. It withdraws abandoned uploads: their pieces
 * stay, but the node stops looking for the rest.
 */
export class Fetches {
  readonly running = new Map<string, Fetch>();
  readonly #context: FetchesContext;
  #wanted = new Map<string, WantedImage>();
  /** When the last image was placed. */
  #placedMs = 0;
  /** Since when each path has had its state. */
  readonly #since = new Map<string, { readonly state: string; readonly time: number }>();

  constructor(context: FetchesContext) {
    this.#context = context;
  }

  of({ path, id }: ImageRef): Fetch | undefined {
    const fetch = this.running.get(path);
    return fetch?.image.id === id ? fetch : undefined;
  }

  isWithdrawn(path: string): boolean {
    return this.#wanted.get(path)?.isWithdrawn === true;
  }

  isDeclined(path: string): boolean {
    return this.#wanted.get(path)?.isDeclined === true;
  }

  /** The node has the ticket of an image, and does not look for its content. */
  isLeftOut(path: string): boolean {
    return this.isWithdrawn(path) || this.isDeclined(path);
  }

  /** The image may have a source again. Returns whether it was withdrawn; then call `update`. */
  expect(path: string): boolean {
    const wanted = this.#wanted.get(path);
    if (wanted !== undefined) this.#wanted.set(path, { ...wanted, heardMs: Date.now(), isWithdrawn: false });
    return wanted?.isWithdrawn === true;
  }

  #judge(image: StoredImage): WantedImage {
    const { path, time } = image;
    const before = this.#wanted.get(path);
    const known = before?.time === time ? before : { time, heardMs: Date.now(), wasPlaced: false, isWithdrawn: false };
    const prospect = { ...known, wasPlaced: known.wasPlaced || this.#context.isPlacedAtPeer(path) };
    const progress = this.of(image)?.progress();
    const isOver = known.isWithdrawn || (progress !== undefined && isAbandoned(progress, prospect, Date.now()));
    const hadUploader = (before?.time === time && before.hadUploader) || this.#context.uploaders(image).size > 0;
    const isDeclined = !image.isUrgent && !hadUploader && !this.#context.choice.takes(path);
    return { ...prospect, isWithdrawn: isOver && mayBeWithdrawn(image, prospect), hadUploader, isDeclined };
  }

  update(images: ReadonlyMap<string, StoredImage>): void {
    const wanted = [...images.values()].filter(({ state }) => state === 'wanted');
    this.#wanted = new Map(wanted.map((image) => [image.path, this.#judge(image)]));
    const placedMs = [...images.values()].reduce((last, { since }) => Math.max(last, since ?? 0), 0);
    const hasNewImage = placedMs > this.#placedMs;
    this.#placedMs = placedMs;
    for (const [path, fetch] of this.running) {
      const image = images.get(path);
      // The placer may find the files for a repair in the new image.
      const beginsAgain = hasNewImage && image?.damage !== undefined;
      if (image?.state === 'wanted' && image.id === fetch.image.id && !this.isLeftOut(path) && !beginsAgain) continue;
      fetch.cancel();
      this.running.delete(path);
    }
    const isUrgent = (image: StoredImage): boolean => image.isUrgent || this.#context.uploaders(image).size > 0;
    const waiting = wanted.filter(({ path }) => !this.running.has(path) && !this.isLeftOut(path));
    // A fetch that is stuck does not hold up the others.
    let active = [...this.running.values()].filter((fetch) => fetch.progress().reason === null).length;
    for (const image of waiting.sort((a, b) => Number(isUrgent(b)) - Number(isUrgent(a)) || b.time - a.time)) {
      if (active >= (isUrgent(image) ? 2 : 1) * maxAtOnce) break;
      this.running.set(image.path, new Fetch(image, this.#context));
      active += 1;
    }
  }

  view(image: StoredImage): ImageView {
    const { path, id, bytes, time, signer, damage, isRepaired } = image;
    const health = { ...(damage !== undefined && { damage }), ...(isRepaired && { isRepaired }) };
    return { path, id, bytes, time, signer, ...health, ...(this.of(image)?.progress() ?? this.#resting(image)) };
  }

  #resting({ path, id, time, state, reason, since, isComplete }: StoredImage): Progress {
    const known = this.#since.get(path);
    const current = known?.state === `${state} ${time}` ? known : { state: `${state} ${time}`, time: Date.now() };
    this.#since.set(path, current);
    const rest = { since: since ?? current.time, percent: isComplete ? 100 : 0, rate: 0 };
    if (this.isWithdrawn(path)) return { state: 'removed', reason: 'its upload was interrupted', ...rest };
    const { choice, isPlacedAtPeer } = this.#context;
    const isElsewhere = state === 'removed' && id !== '' && choice.covers(path) && isPlacedAtPeer(path);
    if (isElsewhere || this.isDeclined(path))
      return { state: 'removed', reason: 'other hosts keep it', isElsewhere: true, ...rest };
    return state === 'wanted'
      ? { state: 'waits: limit', reason: 'other images are fetched first', ...rest }
      : { state, reason, ...rest };
  }
}
