// Brings the releases, images and credentials of one app to its standby. It uploads them as `deploy` would.
import pLimit from 'p-limit';
import { imagePath, releasePath } from '../../../apps/model/missing-images.ts';
import type { AppState } from '../../../apps/model/state.ts';
import { packReleaseAsIs } from '../../../apps/project/image/pack-release.ts';
import { errorText } from '../../../base/error-text.ts';
import { type Repeater, repeater } from '../../../base/repeater.ts';
import type { Caller } from '../../../sync/channel.ts';
import { openGate } from '../../../sync/push/gate.ts';
import type { Scan } from '../../../sync/push/scan.ts';
import type { Signer } from '../../../sync/push/signer.ts';
import { type UploadOptions, upload } from '../../../sync/push/upload.ts';
import { type CredentialSources, sealedRelease, storeCredentials } from './credentials.ts';
import { imageIdPattern, type SiteProtocol, toldText } from './messages.ts';
import { originOf } from './report.ts';

export interface FetcherSources extends CredentialSources {
  /** Of this agent. */
  readonly addr: string;
  /** Null: the shares of apps do not trust deploy.key. */
  readonly signer: () => Signer | null;
  /** Whether any host has it. */
  readonly isPlaced: (path: string) => boolean;
  readonly onChange: () => void;
}

export interface Wish {
  readonly app: AppState;
  /** The one that serves comes first. */
  readonly origins: readonly string[];
  /** Of the credentials in the active site. */
  readonly digest: string | undefined;
  /** See `certificateStamp`. */
  readonly stamp: string;
}

export interface Source extends Caller<SiteProtocol> {
  /** Runs one request for data at a time, within the limit of the rate. */
  paced<T extends { readonly data: Buffer }>(request: () => Promise<T>): Promise<T>;
}

const retryMs = 5_000;
/** A host may lose an image. */
const reviewMs = 60_000;
const stalledMs = 120_000;

export class Fetcher {
  readonly #sources: FetcherSources;
  readonly #site: Source;
  readonly #loop: Repeater;
  #wish: Wish | null = null;
  #abort = new AbortController();
  /** By origin: the id of each release that it has uploaded. */
  files: Readonly<Record<string, string>> = {};
  /** The credentials that it has stored, and the stamp from before that. */
  stored: { readonly digest: string; readonly stamp: string } | undefined;
  failure: string | undefined;

  constructor(sources: FetcherSources, site: Source) {
    [this.#sources, this.#site] = [sources, site];
    this.#loop = repeater(
      () => this.#pass(),
      () => {},
    );
  }

  /** Another release ends the transfer that is under way. The hosts keep what has arrived. */
  want(wish: Wish): void {
    const before = this.#wish;
    this.#wish = wish;
    const imagesOf = (each: Wish | null) => each?.app.releases.map(({ images }) => images).join();
    if (before?.origins.join() !== wish.origins.join() || before.digest !== wish.digest || before.stamp !== wish.stamp)
      this.#abort.abort();
    else if (imagesOf(before) === imagesOf(wish)) return;
    this.#loop.wake();
  }

  stop(): void {
    this.#loop.stop();
    this.#abort.abort();
  }

  async #pass(): Promise<number> {
    this.#abort = new AbortController();
    const { signal } = this.#abort;
    try {
      await this.#fetch(this.#wish as Wish, signal);
      this.failure = undefined;
    } catch (error) {
      if (!signal.aborted) this.failure = toldText(errorText(error));
    }
    this.#sources.onChange();
    return this.failure === undefined ? reviewMs : retryMs;
  }

  async #fetch({ app, origins, digest, stamp }: Wish, signal: AbortSignal): Promise<void> {
    this.files = Object.fromEntries(Object.entries(this.files).filter(([origin]) => origins.includes(origin)));
    if (this.stored === undefined || this.stored.digest !== digest || this.stored.stamp !== stamp) {
      const given = await this.#site.call('credentials', { app: app.name });
      signal.throwIfAborted();
      await storeCredentials(this.#sources, app.name, given);
      this.stored = { digest: given.digest, stamp };
      this.#sources.onChange();
    }
    for (const origin of origins) {
      const kept = app.releases.find((each) => originOf(each) === origin);
      // The scheduler lists the release next, and so keeps the hosts from deleting the images of a long transfer.
      if (kept === undefined) return this.#fetchRelease(app.name, origin, signal);
      for (const image of kept.images.split(' ')) await this.#fetchImage(app.name, image, signal);
    }
  }

  async #fetchRelease(app: string, origin: string, signal: AbortSignal): Promise<void> {
    const { release: opened } = await this.#site.call('release', { app, origin });
    const { id, scan } = packReleaseAsIs(sealedRelease(this.#sources, app, opened));
    await this.#upload({ path: releasePath(app, id), scan }, signal);
    this.files = { ...this.files, [origin]: id };
  }

  async #fetchImage(app: string, image: string, signal: AbortSignal): Promise<void> {
    const path = imagePath(app, image);
    if (!imageIdPattern.test(image)) throw new Error('the release names an invalid image');
    if (this.#sources.isPlaced(path)) return;
    const site = this.#site;
    const { id, bytes, indexBytes } = await site.call('image', { app, image });
    // The placer verifies all content against this id.
    if (!id.startsWith(image)) throw new Error(`the image ${image} has other content in the active site`);
    const inTurn = pLimit(1);
    const gate: UploadOptions['openGate'] = (target) =>
      openGate(target, {
        index: () => site.paced(() => site.call('index', { app, image })),
        piece: (request) => inTurn(() => site.paced(() => site.call('piece', { app, image, request }))),
      });
    await this.#upload({ path, scan: { id, bytes, indexBytes } as Scan, openGate: gate }, signal);
  }

  async #upload(what: Pick<UploadOptions, 'path' | 'scan' | 'openGate'>, outer: AbortSignal): Promise<void> {
    const sign = this.#sources.signer();
    if (sign === null)
      throw new Error(
        'the leader of the standby cannot sign uploads, because the shares of apps do not trust its deploy.key',
      );
    const stalled = new AbortController();
    const timer = setTimeout(() => stalled.abort(), stalledMs).unref();
    let last = '';
    const onEvent: UploadOptions['onEvent'] = (event) => {
      const now =
        event.kind === 'progress' ? event.nodes.map(({ state, percent }) => `${state} ${percent}`).join() : last;
      if (now !== last) timer.refresh();
      last = now;
    };
    const signal = AbortSignal.any([outer, stalled.signal]);
    await upload({ ...what, mode: 'append', targets: [this.#sources.addr], sign, wait: 1, signal, onEvent }).finally(
      () => clearTimeout(timer),
    );
  }
}
