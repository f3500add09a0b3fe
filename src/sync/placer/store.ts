import { existsSync, lstatSync, readdirSync, readlinkSync, renameSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { makeFolders } from '../../base/make-folders.ts';
import { syncFolder } from '../../base/replace-file.ts';
import { changesOf, layerFolderOf, layerNames } from '../../config/layers.ts';
import { digestOf } from '../../native/sync.ts';
import { namesOf } from '../image/path.ts';
import type { ImageRef } from '../protocols.ts';
import { ownerProblem, type Share } from './config.ts';
import { inodeOf, moveIntoPlace } from './folders.ts';
import { Indexes } from './indexes.ts';
import { Ledger, type PathRecord, type Shape } from './ledger.ts';
import { OldTrees } from './old-trees.ts';
import { readSpareName } from './spare-names.ts';

/** Programs may still be reading a tree that was just replaced. */
export const oldTreeMs = 60_000;
/** The containers on a damaged tree run until their successors are ready. */
const damagedTreeMs = 3_600_000;

/** On the file system of the images, so that a rename places them. */
export function stateDirOf({ directory, numLevels }: Share): string {
  return numLevels === 0 ? join(dirname(directory), `.sync.${basename(directory)}`) : join(directory, '.sync');
}

/** The files of one share. Each change leaves a state from which `reconcile` recovers after a crash. */
export class Store {
  readonly stateDir: string;
  readonly ledger: Ledger;
  readonly indexes: Indexes;
  /** The drafts of spares and layers that this process works on. Any other one was interrupted. */
  readonly drafts = new Set<string>();
  readonly old: OldTrees;
  readonly #directory: string;
  readonly #inode: string | null;

  constructor(share: Share) {
    this.#directory = share.directory;
    this.stateDir = stateDirOf(share);
    makeOwnFolder(dirname(this.stateDir), 0o755);
    for (const name of ['', 'incoming', 'indexes', 'old']) makeOwnFolder(join(this.stateDir, name), 0o700);
    this.#inode = inodeOf(this.stateDir);
    this.ledger = new Ledger(join(this.stateDir, 'ledger.json'));
    this.indexes = new Indexes(join(this.stateDir, 'indexes'));
    this.old = new OldTrees(join(this.stateDir, 'old'));
  }

  /** False if the share has moved, or if somebody has deleted its state. */
  isFor(share: Share): boolean {
    return stateDirOf(share) === this.stateDir && inodeOf(this.stateDir) === this.#inode;
  }

  /** The folder that has the name of the image. */
  nameOf(path: string): string {
    return join(this.#directory, ...namesOf(path));
  }

  /** The root of its own files. */
  folderOf(path: string): string {
    return this.ledger.paths.get(path)?.placed?.isWrapped ? changesOf(this.nameOf(path)) : this.nameOf(path);
  }

  /** Null: the image is no layer. */
  baseFolderOf(path: string): string | null {
    const base = this.ledger.paths.get(path)?.placed?.layer?.base;
    return base === undefined ? null : this.folderOf(base.path);
  }

  /** The target of the link in the folder of a layer. */
  linkToBase(path: string, base: ImageRef): string {
    return relative(layerFolderOf(this.nameOf(path)), this.folderOf(base.path));
  }

  hasLinkToBase(path: string, base: ImageRef): boolean {
    const link = join(layerFolderOf(this.nameOf(path)), layerNames.base);
    const isLink = lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink() === true;
    return isLink && readlinkSync(link) === this.linkToBase(path, base);
  }

  /** The folder that a rename places and discards. */
  #placeOf(path: string, shape: Shape | undefined): string {
    return shape?.isWrapped ? layerFolderOf(this.nameOf(path)) : this.nameOf(path);
  }

  incomingOf({ path, id }: ImageRef): string {
    return join(this.stateDir, 'incoming', digestOf(Buffer.from(`${id}${path}`)).slice(0, 32));
  }

  /** Whether the path holds data that sync has not placed. */
  isForeign(path: string): boolean {
    const stats = lstatSync(this.folderOf(path), { throwIfNoEntry: false });
    if (stats === undefined || this.ledger.paths.get(path)?.placed !== undefined) return false;
    return !stats.isDirectory() || readdirSync(this.folderOf(path)).length > 0;
  }

  /** Updates the ledger after a crash, and after somebody has deleted an image. */
  reconcile(nowMs: number): void {
    for (const [path, record] of this.ledger.paths) {
      const { placing } = record;
      if (placing !== undefined) {
        const inode = inodeOf(this.#placeOf(path, placing.shape));
        const repair = record.placed?.damage === undefined ? {} : { isRepaired: true as const };
        if (inode === placing.inode) record.placed = { id: placing.id, atMs: nowMs, ...placing.shape, ...repair };
        else if (!placing.shape?.isWrapped && inodeOf(placing.spare) === placing.inode)
          renameSync(placing.spare, this.incomingOf({ path, id: placing.id }));
        record.placing = undefined;
      }
      const { placed } = record;
      if (placed === undefined || inodeOf(this.#placeOf(path, placed)) !== null) continue;
      if (placing === undefined) record.deleted = record.tickets.findLast(({ id }) => id === placed.id)?.time;
      record.placed = undefined;
    }
    this.spreadDamage();
  }

  /** A layer shares the fate of its base. */
  spreadDamage(): void {
    for (const { placed } of this.ledger.paths.values()) {
      if (placed?.layer === undefined || placed.damage !== undefined) continue;
      const { path, id } = placed.layer.base;
      const base = this.ledger.paths.get(path)?.placed;
      const damage = base?.id === id && base.layer === undefined ? base.damage : `its base ${path} is missing`;
      if (damage !== undefined) placed.damage = damage;
    }
  }

  /** The tree must be complete and on the disk. */
  place(image: ImageRef, record: PathRecord, nowMs: number, tree: string, shape: Shape): void {
    const target = this.#placeOf(image.path, shape);
    const parents = namesOf(image.path).map((_, depth, names) => join(this.#directory, ...names.slice(0, depth)));
    for (const parent of parents) makeOwnFolder(parent, 0o755);
    // The exchange happens among the old trees, so that the former image never has the name of an incoming one.
    const deleteAtMs = nowMs + (record.placed?.damage === undefined ? oldTreeMs : damagedTreeMs);
    const spare = this.old.newPath(deleteAtMs);
    record.placing = { id: image.id, inode: inodeOf(tree) ?? '', spare, shape };
    try {
      this.ledger.save();
      renameSync(tree, spare);
      moveIntoPlace(spare, target, inodeOf(target) !== null);
      for (const parent of new Set([...parents, dirname(target)])) syncFolder(parent);
      record.deleted = undefined;
      if (!shape.isWrapped) this.#dropLayerFolder(image.path, deleteAtMs);
    } finally {
      this.reconcile(nowMs);
    }
  }

  /** A ledger that was lost leaves one beside the whole image. */
  #dropLayerFolder(path: string, deleteAtMs?: number): void {
    if (existsSync(changesOf(this.nameOf(path)))) this.old.take(layerFolderOf(this.nameOf(path)), deleteAtMs);
  }

  discard(path: string, record: PathRecord): void {
    // It goes first, because lithos would use it in place of the missing folder.
    if (!record.placed?.isWrapped) this.#dropLayerFolder(path);
    this.old.take(this.#placeOf(path, record.placed));
    syncFolder(dirname(this.nameOf(path)));
    record.placed = undefined;
  }

  /** Discards all incoming trees, spares and indexes that neither these images nor the placed ones need. */
  keepOnly(images: readonly ImageRef[]): void {
    const trees = new Set(images.map((image) => this.incomingOf(image)));
    const folder = join(this.stateDir, 'incoming');
    const placed = [...this.ledger.paths].flatMap(([path, { placed }]) => (placed ? { path, id: placed.id } : []));
    let ofPlaced: ReadonlySet<string> | undefined;
    for (const path of readdirSync(folder).map((name) => join(folder, name))) {
      const spare = readSpareName(path);
      if (spare !== null) ofPlaced ??= new Set(placed.map((image) => this.incomingOf(image)));
      const isAbandoned = spare?.hashedMs === null && !this.drafts.has(path);
      if (isAbandoned || !(spare === null ? trees.has(path) : ofPlaced?.has(spare.tree))) this.old.take(path);
    }
    const ofLayers = [...this.ledger.paths.values()].flatMap(({ placed }) => placed?.layer?.index ?? []);
    const layers = placed.filter(({ path }) => this.ledger.paths.get(path)?.placed?.layer !== undefined);
    const differing = [...images, ...layers].map(({ id }) => id);
    // The index of a layer is older than its place in the ledger.
    if (this.drafts.size === 0)
      this.indexes.keepOnly(new Set([...[...images, ...placed].map(({ id }) => id), ...ofLayers]), differing);
  }
}

function makeOwnFolder(path: string, mode: number): void {
  makeFolders(path, mode);
  const problem = ownerProblem(path);
  if (problem !== null) throw new Error(problem);
}
