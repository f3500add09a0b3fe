// Keeps a damaged image from coming into service on this host. docs/reference/sync.md describes the rules.

import { dirname } from 'node:path/posix';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../base/error-text.ts';
import { type JsonObject, objectOf } from '../../base/json.ts';
import type { ImageState, ImageView } from '../../sync/api.ts';
import type { Verification } from '../../sync/protocols.ts';
import type { Sync } from '../../sync/shell.ts';
import { imagePath } from '../model/missing-images.ts';
import { appImages } from './damaged-images.ts';

export interface ImageGuardOptions {
  readonly sync: Pick<Sync, 'summary' | 'mover'>;
  /** Whether the tree has a container of this lithos process. */
  readonly hasContainer: (app: string, process: string) => Promise<boolean>;
  readonly log: (line: string) => void;
}

/** The placer has hashed an image while it built it, so the start that follows at once waits for no second look. */
const freshMs = 1_000;
/** A start waits so long for the hashes of a large image. If they show damage later, its containers are replaced. */
const hashWaitMs = 2_000;
const placerMs = 20_000;
const repairMs = 15_000;
/** The roles of a round are rendered in turn, so all its starts share these waits. */
const roundMs = { verify: 5_000, repair: repairMs };
/** A damaged image is still `ready` in a summary that is late. */
const repairStates: readonly ImageState[] = ['ready', 'wanted', 'waits: limit', 'fetching', 'placing'];
/** The router looks again within this time. */
const clearedMs = 3_000;
const lookMs = 100;

export class ImageGuard {
  readonly #options: ImageGuardOptions;
  /** By path: until when the router may link the image. Null: it is being verified. */
  readonly #cleared = new Map<string, number | null>();
  #damaged: ReadonlySet<string> = new Set();
  #hasSurveyed = false;
  #round = { id: '', leftMs: { ...roundMs } };

  constructor(options: ImageGuardOptions) {
    this.#options = options;
  }

  /** Returns the damage. A placer that does not answer must not keep an app from starting, so this never rejects. */
  async verify(path: string, depth: Verification['depth'] = 'changed'): Promise<string | null> {
    const image = this.#view(path);
    if (image?.state !== 'ready') return image?.damage ?? null;
    try {
      const asked = this.#options.sync.mover()?.call('verify', { path, depth, waitMs: hashWaitMs });
      return (await Promise.race([asked, sleep(placerMs, null, { ref: false })]))?.damage ?? null;
    } catch (error) {
      this.#options.log(`sync: ${path} cannot be verified: ${errorText(error)}`);
      return null;
    }
  }

  /** Call it before the role of an app is rendered. Rejects if a new container would get a damaged image. */
  async beforeStart(app: string, role: JsonObject, previous: JsonObject | null, round: string): Promise<void> {
    if (this.#round.id !== round) this.#round = { id: round, leftMs: { ...roundMs } };
    const before = objectOf(previous?.processes);
    const inUse = new Set(Object.values(before).map((config) => objectOf(config).image));
    const starting = Object.entries(objectOf(role.processes)).flatMap(([name, config]) => {
      const { image, instances } = objectOf(config);
      const isKnown = isDeepStrictEqual(startOf(objectOf(config)), startOf(objectOf(before[name])));
      return isKnown || instances === 0 ? [] : [{ name, image: String(image) }];
    });
    const damages = new Map<string, string>();
    await this.#withinRound('verify', [...new Set(starting.map(({ image }) => image))], async (image) => {
      const path = imagePath(app, image);
      const damage = isFresh(this.#view(path))
        ? null
        : await this.verify(path, inUse.has(image) ? 'in-use' : 'changed');
      if (damage !== null) damages.set(image, damage);
    });
    const unrepaired = new Map(damages);
    await this.#withinRound('repair', [...unrepaired.keys()], async (image) => {
      if ((await this.awaitRepair(imagePath(app, image))) === 'repaired') unrepaired.delete(image);
    });
    for (const { name, image } of starting) {
      const damage = unrepaired.get(image);
      // A refusal for a container that exists would also keep its successor from starting.
      if (damage !== undefined && !(await this.#options.hasContainer(app, name)))
        throw new Error(`its stored image is damaged: ${damage}`);
    }
  }

  /** The work continues after the round has used up its wait. Damage that it finds then replaces the containers. */
  async #withinRound(
    wait: keyof typeof roundMs,
    images: readonly string[],
    work: (image: string) => Promise<void>,
  ): Promise<void> {
    if (images.length === 0) return;
    const [{ leftMs }, startMs] = [this.#round, performance.now()];
    await Promise.race([Promise.all(images.map(work)), sleep(Math.max(0, leftMs[wait]), null, { ref: false })]);
    leftMs[wait] -= performance.now() - startMs;
  }

  /** Whether the router may begin to serve the files of an image. It asks again until that is so. */
  mayServe(app: string, id: string): boolean {
    const path = imagePath(app, id);
    const image = this.#view(path);
    if (image?.damage !== undefined) return false;
    const untilMs = this.#cleared.get(path);
    if (image?.state !== 'ready' || isFresh(image) || performance.now() < (untilMs ?? 0)) return true;
    if (untilMs === null) return false;
    this.#cleared.set(path, null);
    void this.verify(path).then((damage) =>
      damage === null ? this.#cleared.set(path, performance.now() + clearedMs) : this.#cleared.delete(path),
    );
    return false;
  }

  isDamaged(app: string, id: string): boolean {
    return this.#damaged.has(imagePath(app, id));
  }

  /** Call it after each change of sync. `inUse` is null while the host has no schedule. */
  follow(inUse: () => readonly string[] | null): void {
    const images = this.#images();
    const [known, damaged] = [this.#damaged, images.filter(({ damage }) => damage !== undefined)];
    this.#damaged = new Set(damaged.map(({ path }) => path));
    // The images of an app share their unchanged files by hard links.
    const folders = new Set(damaged.flatMap(({ path }) => (known.has(path) ? [] : dirname(path))));
    const siblings = images.flatMap(({ path }) => (folders.size > 0 && folders.has(dirname(path)) ? path : []));
    void this.#verifyInTurn(siblings, 'whole');
    // After a boot, the tree and the router have started without asking.
    const paths = this.#hasSurveyed || images.length === 0 ? null : inUse();
    if (paths === null) return;
    this.#hasSurveyed = true;
    void this.#verifyInTurn([...new Set(paths)], 'changed');
  }

  async #verifyInTurn(paths: readonly string[], depth: Verification['depth']): Promise<void> {
    for (const path of paths) await this.verify(path, depth);
  }

  /** The host may find all content in its own folders, so the repair is `stuck` only when sync says so. */
  async awaitRepair(path: string): Promise<'repaired' | 'stuck' | 'under way'> {
    for (const endMs = performance.now() + repairMs; performance.now() < endMs;) {
      await sleep(lookMs);
      const image = this.#view(path);
      if (image === undefined || !repairStates.includes(image.state)) return 'stuck';
      if (image.isRepaired && image.state === 'ready' && (await this.verify(path)) === null) return 'repaired';
    }
    return 'under way';
  }

  #images(): readonly ImageView[] {
    return appImages(this.#options.sync.summary);
  }

  #view(path: string): ImageView | undefined {
    return this.#images().find((image) => image.path === path);
  }
}

function isFresh(image: ImageView | undefined): boolean {
  return image?.state === 'ready' && Math.abs(Date.now() - image.since) < freshMs;
}

/** A change of these keys of a process config starts a container. */
function startOf({ image, instances, 'keep-files': files }: JsonObject): unknown {
  return [image, instances, files];
}
