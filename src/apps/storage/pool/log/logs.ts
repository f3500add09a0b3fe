// What the keeper does for the volumes with a log, by itself and on request.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { errorText } from '../../../../base/error-text.ts';
import { walFolder } from '../../../../features/databases/model/wal/segments.ts';
import { folderNames } from '../../../../lithos/volumes/folders.ts';
import { isLogMount, logsFolderOf, unmountedProblem } from '../../../../lithos/volumes/pool.ts';
import { inspectVolume } from '../../../../lithos/volumes/record.ts';
import { KeeperError } from '../../model/keeper-api.ts';
import type { LiveLog } from '../../model/log-api.ts';
import { deleteTree } from '../btrfs.ts';
import type { Context } from '../context.ts';
import { volumesBelow } from '../store.ts';
import { obstacleOf } from '../take.ts';
import { takeSnapshot } from '../take-set.ts';
import { dataFolderIn, folderState, type Listing, withLog } from './files.ts';
import { archiveLive, archiveSnapshots, loggedIdentity, pruneArchive } from './history.ts';
import { Mover, strayText } from './mover.ts';
import { sweepLogs } from './outside.ts';
import { isLogged } from './ranges.ts';

const asideProblem = `its snapshots have the log in a folder ${walFolder}-ID instead of in that of the database; move the database to at most six levels below the top of the volume`;

interface Followed {
  readonly seen: Set<string>;
  /** The state of the live log that is archived. */
  key: string | null;
  problem?: string | undefined;
}

export class Logs {
  readonly #context: Context;
  #followed = new Map<string, Followed>();
  readonly mover: Mover;
  /** See `KeeperList.strayLogs`. */
  strays: readonly string[] = [];

  constructor(context: Context) {
    this.#context = context;
    this.mover = new Mover(context);
  }

  /** Call it in the turn of the volume. */
  async keep(volume: string): Promise<void> {
    const context = this.#context;
    const { id, generation, state } = inspectVolume(context.live(volume)) ?? {};
    if (id === undefined || generation === undefined || state !== 'original')
      throw new KeeperError('missing', `${volume} has no folder on this host`);
    const obstacle = obstacleOf(context, volume);
    if (obstacle !== null) throw new KeeperError('unsupported', `${volume} can keep no log: ${obstacle}`);
    if (loggedIdentity(context, volume) !== null) return;
    const { last } = context.store.notes(volume);
    // The last snapshot says nothing of its log, so it must not stand for the present files.
    context.store.note(volume, { logOf: { id, generation }, last: last && { ...last, transaction: 0 } });
    this.review();
    await takeSnapshot(context, volume, { reason: 'timer' });
  }

  problemOf(volume: string): string | undefined {
    if (!this.#followed.has(volume)) return undefined;
    if (this.#context.store.notes(volume).last?.isLogAside) return asideProblem;
    return this.mover.problemOf(volume) ?? this.#followed.get(volume)?.problem;
  }

  /** Undefined: the volume keeps no log. */
  async describe(volume: string): Promise<LiveLog | null | undefined> {
    const context = this.#context;
    const [{ root }, path] = [context.host, context.live(volume)];
    if (loggedIdentity(context, volume) === null) return undefined;
    const data = dataFolderIn(path);
    if (data === null) return null;
    const { bytes, writtenAtMs } = folderState(join(path, data, walFolder));
    const read = async ({ log, last }: Listing) => ({ identity: log, segmentEnd: (last + 1) * log.segmentBytes });
    const facts = { bytes, writtenAtMs, ...(await withLog(path, read).catch(() => null)) };
    if (isLogMount(root, join(path, data, walFolder))) return { ...facts, place: 'outside' };
    const obstacle = this.mover.obstacleOf(volume, bytes);
    return obstacle === null ? { ...facts, place: 'movable' } : { ...facts, place: 'inside', obstacle };
  }

  async move(volume: string, containers: readonly string[]): Promise<boolean> {
    const log = await this.describe(volume);
    if (log?.place !== 'movable' || log.identity === undefined) return false;
    await this.mover.moveOut(volume, containers);
    return true;
  }

  /** Finds the volumes that `follow` looks at. */
  review(): void {
    const { store } = this.#context;
    const volumes = volumesBelow(store.folder).filter(
      (volume) => store.notes(volume).logOf !== undefined || store.snapshots(volume).some(isLogged),
    );
    this.#followed = new Map(
      volumes.map((volume) => [volume, this.#followed.get(volume) ?? { seen: new Set(), key: null }]),
    );
  }

  /** Call it several times a minute. */
  async tidy(): Promise<void> {
    const context = this.#context;
    const folder = logsFolderOf(context.host.root);
    if (unmountedProblem(context.host.root) !== null) return;
    this.review();
    pruneArchive(context);
    if (context.isAtWork('logs')) return;
    for (const name of folderNames(folder).filter((each) => /\.(?:new|old)$/.test(each)))
      await context.inTurn('logs', () => deleteTree(join(folder, name)));
    this.strays = (await context.inTurn('logs', () => sweepLogs(context.host.root))).map(strayText);
  }

  /** Archives the new segments. Call it often, because the server recycles them. */
  async follow(): Promise<void> {
    const context = this.#context;
    if (this.#followed.size === 0 || unmountedProblem(context.host.root) !== null) return;
    for (const [volume, followed] of this.#followed) {
      try {
        const path = context.live(volume);
        const data = existsSync(path) ? dataFolderIn(path) : null;
        const key = data === null ? '' : folderState(join(path, data, walFolder)).key;
        if ((key === null || key !== followed.key) && (await archiveLive(context, volume))) followed.key = key;
        await archiveSnapshots(context, volume, followed.seen);
        followed.problem = undefined;
      } catch (error) {
        const problem = `its log cannot be kept: ${errorText(error)}`;
        if (problem !== followed.problem) context.host.log(`${volume}: ${problem}`);
        followed.problem = problem;
      }
    }
  }
}
