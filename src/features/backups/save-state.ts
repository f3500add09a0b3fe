// The backup of the cluster's state, and of the images that serve.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Origin } from '../../apps/model/drill.ts';
import { imagePath } from '../../apps/model/missing-images.ts';
import { type AppsState, appsOf, specOf } from '../../apps/model/state.ts';
import { isPresent } from '../../base/is-present.ts';
import { packageRoot } from '../../native/load.ts';
import type { SyncView } from '../../sync/api.ts';
import { type Backup, newestOf, type Part, type Receipt, stateSubject } from './catalog.ts';
import { listBackups, reusablePart, savePart, saveReceipt } from './repository.ts';
import type { Restic } from './restic.ts';

export interface StateSources {
  readonly state: () => AppsState | null;
  readonly sync: () => SyncView;
  /** Calls `use` while this host has the image, or without it if the image does not arrive. */
  readonly withImage: <T>(path: string, use: () => Promise<T>) => Promise<T>;
  /** Folders with configuration and state. `stellwerk hosts backup` finds them by itself only in their usual places. */
  readonly folders: () => readonly string[];
  /** The addresses of all agents, by host name. */
  readonly agents: () => Readonly<Record<string, string>>;
}

export interface Writer {
  readonly restic: Restic;
  readonly cluster: string;
  readonly host: string;
  readonly workDir: string;
  readonly run: string;
  readonly origin: Origin | undefined;
  /** Call it once, before the receipt is written. */
  readonly number: (backups: readonly Backup[]) => Promise<Pick<Receipt, 'serial' | 'left'>>;
}

/** Throws after it has saved the rest if a serving image is missing. */
export async function saveState(writer: Writer, sources: StateSources): Promise<Backup> {
  const { restic, cluster, host, workDir, run, origin } = writer;
  const atMs = Date.now();
  const catalog = await listBackups(restic);
  const earlier = newestOf(catalog.backups, cluster, stateSubject);
  const ancestry = await writer.number(catalog.backups);
  const dir = mkdtempSync(join(workDir, 'tmp', 'state-'));
  try {
    const file = join(dir, 'state.backup');
    const before = imagesOf(sources.state());
    const included = sources.folders().flatMap((folder) => (isPresent(folder) ? ['--include', folder] : []));
    await text(outputOf(['hosts', 'backup', file, ...included]));
    // The file has a schedule from between these two.
    const images = new Map([...before, ...imagesOf(sources.state())]);
    const parts: [Part, ...Part[]] = [await savePart(restic, cluster, 'state.backup', createReadStream(file))];
    const missing: string[] = [];
    const partOf = async (path: string): Promise<Part | undefined> => {
      const share = sources.sync().shares.find(({ name }) => name === 'apps');
      const image = share?.images.find((each) => each.path === path);
      const placed = image?.state === 'ready' ? image.id : undefined;
      const id = placed ?? earlier?.parts.find((part) => part.image === path)?.source ?? '';
      const known = reusablePart(catalog, earlier, id);
      if (known !== undefined) return { ...known, image: path };
      if (placed === undefined || !share?.directory) return undefined;
      const stream = outputOf(['backups', 'export-image', share.directory, path, id]);
      return { ...(await savePart(restic, cluster, 'image', stream)), source: id, image: path };
    };
    for (const [path, isServing] of images) {
      const isSaved = reusablePart(catalog, earlier, earlier?.parts.find(({ image }) => image === path)?.source ?? '');
      const part = await (isSaved ? partOf(path) : sources.withImage(path, () => partOf(path)));
      if (part !== undefined) parts.push(part);
      else if (isServing) missing.push(path);
    }
    const agents = sources.agents();
    const backup = await saveReceipt(restic, {
      cluster,
      subject: stateSubject,
      atMs,
      host,
      parts,
      agents,
      run,
      ...ancestry,
      ...(origin && { origin }),
    });
    if (missing.length > 0) throw new Error(`the state is saved without ${missing.join(', ')}, which this host lacks`);
    return backup;
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** The images of the releases in use, and whether each one serves. */
function imagesOf(state: AppsState | null): ReadonlyMap<string, boolean> {
  const images = new Map<string, boolean>();
  for (const app of appsOf(state)) {
    for (const release of app.releases.filter(({ number }) => specOf(app, number))) {
      for (const path of release.images.split(' ').map((id) => imagePath(app.name, id)))
        images.set(path, images.get(path) === true || release.number === app.release);
    }
  }
  return images;
}

/** Runs `stellwerk` with the agent's rights. In the agent itself, this work would delay gossip. */
async function* outputOf(words: readonly string[]): AsyncGenerator<Buffer> {
  const child = spawn(process.execPath, [join(packageRoot(), 'bin', 'stellwerk.js'), ...words], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { PATH: process.env.PATH },
  });
  const ended = Promise.all([once(child, 'close'), text(child.stderr)]);
  ended.catch(() => {});
  try {
    yield* child.stdout;
    const [[code, signal], errors] = await ended;
    if (code !== 0) throw new Error(errors.trim() || `stellwerk ${words[0]} has ended with ${code ?? signal}`);
  } finally {
    child.kill();
  }
}
