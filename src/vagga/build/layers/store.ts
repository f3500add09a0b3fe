import { randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { KeyedQueue } from '../../../base/keyed-queue.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { containerAddon, isFailure } from '../../../native/container.ts';
import { readOptionalFile } from '../../base/optional-file.ts';
import { cacheFolder } from '../../store/cache-folder.ts';
import { lockFile } from '../../store/lock.ts';
import { type Layer, layerSchema } from '../stored.ts';

/**
 * Layers are stored in `layers/UID` of the cache, which projects may share.
 *
 *     lock               flock(2), held briefly to find, add or remove layers
 *     keys/KEY           name of the layer with this key
 *     kept/NAME/fs       the step's changes, as an overlay's upper folder
 *     kept/NAME/layer    metadata, including the parent (Layer, as JSON); its modification time is the last use
 *     building/ID        folder of a build; ID.lock is held while the build runs and lists the layers that it uses
 *     trash/ID           folders that are being removed
 *
 * A layer exists once it is renamed into `kept`. The kernel releases locks however a process ends. The files of a
 * killed build are therefore never mistaken for a running build or a layer.
 */
export interface LayerStore {
  readonly folder: string;
}

/** A running build. The layers that it uses are protected from removal. */
export interface LayerSession {
  readonly store: LayerStore;
  /** A private folder on the same file system as the layers. */
  readonly folder: string;
  readonly lockPath: string;
  end(): void;
}

/**
 * Each user has a separate folder, because files owned by one user's ids are useless to others. Must be called outside
 * of user namespaces.
 */
export function layerStore(cache: string): LayerStore {
  return {
    folder: join(cacheFolder(cache, 'layers'), String(process.geteuid?.() ?? 0)),
  };
}

export function layerFiles({ folder }: LayerStore, name: string): string {
  return join(folder, 'kept', name, 'fs');
}
function layerFile({ folder }: LayerStore, name: string): string {
  return join(folder, 'kept', name, 'layer');
}
function keyFile({ folder }: LayerStore, key: string): string {
  return join(folder, 'keys', key);
}

/** 128 random bits, so names do not collide. */
function newName(): string {
  return randomBytes(16).toString('hex');
}
const namePattern = /^[0-9a-f]{32}$/;

const stores = new KeyedQueue();

/** Calls `run` with the store's lock held. Calls of one process take turns, because a held lock is only polled. */
export function withStore<T>({ folder }: LayerStore, run: () => T): Promise<T> {
  return stores.inTurn(folder, () => withLock(folder, run));
}

async function withLock<T>(folder: string, run: () => T): Promise<T> {
  mkdirSync(folder, { recursive: true, mode: 0o755 });
  for (const name of ['keys', 'kept', 'building', 'trash', 'empty']) mkdirSync(join(folder, name), { recursive: true });
  const lock = await lockFile(join(folder, 'lock'), true, () => {});
  if (lock.kind !== 'locked') throw new Error(`${join(folder, 'lock')}: ${lock.kind === 'failed' ? lock.problem : ''}`);
  try {
    return run();
  } finally {
    lock.release();
  }
}

/** Must run as root of a user namespace. First removes the files of killed builds. */
export async function openSession(store: LayerStore): Promise<LayerSession> {
  const { session, trash } = await withStore(store, () => {
    layersInUse(store);
    return { trash: trashOf(store), session: newSession(store) };
  });
  for (const path of trash) {
    try {
      rmSync(path, { recursive: true, force: true });
    } catch {
      // The files belong to ids that this container does not map. `_clean` removes them.
    }
  }
  return session;
}

function newSession(store: LayerStore): LayerSession {
  const folder = join(store.folder, 'building', newName());
  const lockPath = `${folder}.lock`;
  const fd = containerAddon().tryLock(lockPath);
  if (fd === null || isFailure(fd)) throw new Error(fd === null ? `${lockPath} is held` : fd.message);
  mkdirSync(folder);
  return {
    store,
    folder,
    lockPath,
    end() {
      rmSync(folder, { recursive: true, force: true });
      rmSync(lockPath, { force: true });
      containerAddon().closeFd(fd);
    },
  };
}

/** Returns null if the layer is missing or invalid. */
export function readLayer(store: LayerStore, name: string): Layer | null {
  if (!namePattern.test(name)) return null;
  return existsSync(layerFiles(store, name)) ? readOptionalFile(layerFile(store, name), layerSchema) : null;
}

/** Whether the files of a layer are as they were made. */
export function isWhole(folder: string, { fingerprint }: Layer): boolean {
  const size = containerAddon().measureTree(folder);
  return !isFailure(size) && size.fingerprint === fingerprint;
}

/** The layer followed by those below it; null if one is missing. */
export function chainOf(store: LayerStore, name: string): readonly string[] | null {
  const chain: string[] = [];
  for (let at: string | null = name; at !== null;) {
    const layer = readLayer(store, at);
    if (layer === null || chain.includes(at)) return null;
    chain.push(at);
    at = layer.below;
  }
  return chain;
}

/** Finds a layer and those below it, and marks them as in use. */
export function useLayer(session: LayerSession, name: string): Promise<readonly string[] | null> {
  return withStore(session.store, () => takeUse(session, name));
}

export function useLayerOfKey(session: LayerSession, key: string): Promise<string | null> {
  const { store } = session;
  return withStore(store, () => {
    const name = nameOfKey(store, key);
    return name !== null && takeUse(session, name) !== null ? name : null;
  });
}

function takeUse(session: LayerSession, name: string): readonly string[] | null {
  const chain = chainOf(session.store, name);
  if (chain === null) return null;
  const now = new Date();
  for (const each of chain) utimesSync(layerFile(session.store, each), now, now);
  writeFileSync(session.lockPath, chain.map((each) => `${each}\n`).join(''), { flag: 'a' });
  return chain;
}

export function nameOfKey(store: LayerStore, key: string): string | null {
  try {
    return readFileSync(keyFile(store, key), 'utf8').trim();
  } catch {
    return null;
  }
}

/**
 * Stores `folder` as a layer. It must contain `fs` and be inside the session's folder. If the key already has a layer,
 * keeps that one and returns its name, unless `replace` is set.
 */
export async function keepLayer(
  session: LayerSession,
  folder: string,
  layer: Layer & { readonly key: string },
  replace: boolean,
): Promise<string> {
  const { store } = session;
  writeFileSync(join(folder, 'layer'), JSON.stringify(layer));
  return withStore(store, () => {
    const there = replace ? null : nameOfKey(store, layer.key);
    if (there !== null && takeUse(session, there) !== null) return there;
    const name = newName();
    renameSync(folder, join(store.folder, 'kept', name));
    const file = keyFile(store, layer.key);
    replaceFile(file, name, { temporary: `${file}.${name}`, durable: false });
    takeUse(session, name);
    return name;
  });
}

/** Gives a layer a further key. */
export function addKey(store: LayerStore, key: string, name: string): Promise<void> {
  const file = keyFile(store, key);
  return withStore(store, () => replaceFile(file, name, { temporary: `${file}.${name}`, durable: false }));
}

/** The caller must be using the layer. */
export function updateLayer(store: LayerStore, name: string, change: Partial<Layer>): void {
  const file = layerFile(store, name);
  const text = JSON.stringify({ ...readLayer(store, name), ...change });
  replaceFile(file, text, { temporary: `${file}.${newName()}`, durable: false });
}

/** Removes these keys. Builds that already use their layers are not affected. */
export function forgetKeys(store: LayerStore, keys: readonly string[]): Promise<void> {
  return withStore(store, () => {
    for (const key of keys) rmSync(keyFile(store, key), { force: true });
  });
}

export interface KeptLayer {
  readonly name: string;
  readonly key: string | null;
  readonly below: string | null;
  readonly bytes: number;
  readonly lastUseMs: number;
}

/** This function and the next two require the lock. `broken` lists the invalid entries in `kept`. */
export function listLayers(store: LayerStore): {
  readonly layers: readonly KeptLayer[];
  readonly broken: readonly string[];
} {
  const layers: KeptLayer[] = [];
  const broken: string[] = [];
  for (const name of readdirSync(join(store.folder, 'kept'))) {
    const layer = readLayer(store, name);
    if (layer === null) broken.push(name);
    else {
      const { key, below, bytes } = layer;
      layers.push({ name, key, below, bytes, lastUseMs: statSync(layerFile(store, name)).mtimeMs });
    }
  }
  return { layers, broken };
}

/** Returns the layers that running builds use. Moves the folders of dead builds to the trash. */
export function layersInUse(store: LayerStore): ReadonlySet<string> {
  const building = join(store.folder, 'building');
  const used = new Set<string>();
  for (const name of readdirSync(building)) {
    if (!name.endsWith('.lock')) continue;
    const lockPath = join(building, name);
    const fd = containerAddon().tryLock(lockPath);
    if (isFailure(fd)) throw new Error(fd.message);
    if (fd === null) {
      for (const each of layersOfBuild(lockPath)) used.add(each);
      continue;
    }
    const folder = lockPath.slice(0, -'.lock'.length);
    if (existsSync(folder)) renameSync(folder, join(store.folder, 'trash', newName()));
    rmSync(lockPath, { force: true });
    containerAddon().closeFd(fd);
  }
  return used;
}

/** A build ends without the store's lock, so its file can disappear at any time. */
function layersOfBuild(lockPath: string): readonly string[] {
  try {
    return readFileSync(lockPath, 'utf8').split('\n');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** Moves layers to the trash. The caller empties the trash after releasing the lock. */
export function discardLayers(store: LayerStore, names: readonly string[]): readonly string[] {
  for (const name of names) {
    renameSync(join(store.folder, 'kept', name), join(store.folder, 'trash', newName()));
  }
  for (const key of readdirSync(join(store.folder, 'keys'))) {
    const name = nameOfKey(store, key);
    if (name === null || !existsSync(join(store.folder, 'kept', name))) rmSync(keyFile(store, key), { force: true });
  }
  return trashOf(store);
}

function trashOf(store: LayerStore): readonly string[] {
  const trash = join(store.folder, 'trash');
  return readdirSync(trash).map((name) => join(trash, name));
}
