// The layers of a build: finds them in the cache, or has the worker make them.

import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { entriesOf } from '../../../base/folder-entries.ts';
import { type CollectPolicy, collectLayers } from '../../build/layers/collect.ts';
import {
  addKey,
  chainOf,
  forgetKeys,
  keepLayer,
  type LayerSession,
  layerFiles,
  readLayer,
  updateLayer,
  useLayerOfKey,
} from '../../build/layers/store.ts';
import type { IdMaps } from '../../run/own-id-maps.ts';
import { hashOf } from './digests.ts';
import { listingFile } from './list-image.ts';
import type { Lowers, Size } from './tasks.ts';
import { startWorker, type Worker } from './worker-client.ts';

/** The name of the uppermost layer of a root. Null: the root is empty. */
export type Top = string | null;

/** Increases when a step gives another result, so that the layers of earlier versions are not used. */
const format = 1;
/** The options of an overlay have room for 150. Docker allows 127. */
const maxLayers = 148;

/** In the folder of a layer, until its files are on the disk. */
const unflushedMark = 'unflushed';

export class Layers {
  readonly session: LayerSession;
  readonly #maps: IdMaps;
  readonly #env: NodeJS.ProcessEnv;
  readonly #boot = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
  readonly #steps = new Map<string, Promise<string>>();
  readonly #marks = new Set<string>();
  #worker: Worker | null = null;
  #isClosed = false;
  #count = 0;

  constructor(session: LayerSession, maps: IdMaps, env: NodeJS.ProcessEnv) {
    this.session = session;
    this.#maps = maps;
    this.#env = env;
  }

  /** It starts at the first use, so a build that finds all its layers needs none. */
  get worker(): Worker {
    if (this.#isClosed) throw new Error('the build has ended');
    this.#worker ??= startWorker(this.#maps, this.session.folder, this.#env);
    return this.#worker;
  }

  keyOf(below: Top, content: unknown): string {
    return hashOf(['dockerfile', format, this.#maps, below, content]);
  }

  lowersOf(top: Top): Lowers {
    const { store } = this.session;
    return (top === null ? [] : (chainOf(store, top) ?? [])).map((name) => layerFiles(store, name));
  }

  folderOf(name: string): string {
    return dirname(layerFiles(this.session.store, name));
  }

  /** A file for the digests of one input, which outlives the build. */
  memoryOf(input: unknown): string {
    const folder = join(this.session.store.folder, 'digests');
    mkdirSync(folder, { recursive: true });
    return join(folder, hashOf(input).slice(0, 32));
  }

  /** A path that is removed when the build ends. */
  scratchFile(): string {
    return join(this.session.folder, `file-${this.#count++}`);
  }

  async find(key: string): Promise<string | null> {
    const { store } = this.session;
    const name = await useLayerOfKey(this.session, key);
    const layer = name === null ? null : readLayer(store, name);
    if (name === null || layer === null) return name;
    const mark = join(this.folderOf(name), unflushedMark);
    const isUnflushed = existsSync(mark);
    if (layer.state === this.#boot) {
      if (isUnflushed) this.#marks.add(mark);
      return name;
    }
    // After a power cut, a file that was not flushed can have its size and time, but not its content.
    const { fingerprint } = isUnflushed
      ? { fingerprint: null }
      : await this.worker.ask('measure', { folder: this.folderOf(name) });
    if (fingerprint === layer.fingerprint) updateLayer(store, name, { state: this.#boot });
    else await forgetKeys(store, [key]);
    return fingerprint === layer.fingerprint ? name : null;
  }

  /** `write` fills the folder. With `replace`, the new layer takes the key from an existing one. */
  async make(
    key: string,
    below: Top,
    replace: boolean,
    write: (place: { readonly folder: string; readonly lowers: Lowers }) => Promise<Size>,
  ): Promise<string> {
    const lowers = this.lowersOf(below);
    if (lowers.length >= maxLayers) throw new Error(`the image has more than ${maxLayers} layers; join some steps`);
    const folder = join(this.session.folder, `layer-${this.#count++}`);
    const { entries, bytes, fingerprint } = await write({ folder, lowers });
    const layer = {
      key,
      below,
      depth: lowers.length,
      state: this.#boot,
      step: 'Dockerfile',
      entries,
      bytes,
      fingerprint,
    };
    writeFileSync(join(folder, unflushedMark), '');
    const name = await keepLayer(this.session, folder, layer, replace);
    this.#marks.add(join(this.folderOf(name), unflushedMark));
    return name;
  }

  /** Stages may begin with equal steps. A second layer would take the key, and the next build would repeat all above the first. */
  once(key: string, make: () => Promise<string>): Promise<string> {
    const made = this.#steps.get(key) ?? make();
    this.#steps.set(key, made);
    return made;
  }

  alias(key: string, name: string): Promise<void> {
    return addKey(this.session.store, key, name);
  }

  /** For a cache mount, which changes after it was made. */
  async measureAgain(name: string): Promise<void> {
    // Another build may be writing to it. That one measures it afterwards.
    const size = await this.worker.ask('measure', { folder: this.folderOf(name) }).catch(() => null);
    if (size !== null) updateLayer(this.session.store, name, size);
  }

  /** Returns the folders of the root, each with its listing. */
  async listed(top: Top): Promise<readonly string[]> {
    const folders = this.lowersOf(top).map((each) => dirname(each));
    for (const folder of folders) if (!existsSync(join(folder, listingFile))) await this.worker.ask('list', { folder });
    return folders;
  }

  /** Losing one only makes a build read its files again. */
  #oldMemories({ unusedForMs }: CollectPolicy): readonly string[] {
    const folder = join(this.session.store.folder, 'digests');
    const isOld = (file: string): boolean =>
      unusedForMs !== null && Date.now() - (statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) > unusedForMs;
    return entriesOf(folder)
      .map(({ name }) => join(folder, name))
      .filter(isOld);
  }

  /** Ends running steps, and limits the size of the cache if it may have grown. */
  async close(policy: CollectPolicy): Promise<void> {
    const worker = this.#worker;
    this.#isClosed = true;
    try {
      if (worker === null) return;
      const { trash } = await collectLayers(this.session.store, policy, Date.now(), false);
      await worker.ask('close', { remove: [...trash, ...this.#oldMemories(policy)] });
    } finally {
      await worker?.end();
      this.session.end();
      this.#flush();
    }
  }

  /** Nobody waits for the disk. After a failure the marks stay, and the next build tries again. */
  #flush(): void {
    if (this.#marks.size === 0) return;
    const words = ['-c', 'sync -f "$0" && rm -f "$@"', this.session.store.folder, ...this.#marks];
    const env = { PATH: '/usr/bin:/bin' };
    spawn('/bin/sh', words, { cwd: '/', env, stdio: 'ignore', detached: true })
      .on('error', () => {})
      .unref();
  }
}
