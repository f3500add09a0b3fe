// Decides what a restore replaces. Volumes are restored one by one, because their folder also has other data.
import { dirname, join, resolve } from 'node:path';
import { appNamePattern } from '../../../apps/model/names.ts';
import { groupBy } from '../../../base/group-by.ts';
import { recordPathOf, volumeOfRecord } from '../../../lithos/volumes/record.ts';
import { type Entry, isBelow, type Manifest, type SavedVolumes, type VolumeUse } from './manifest.ts';
import { isVolumeName } from './volumes.ts';

/** A file or folder that is replaced as a whole. */
export interface Place {
  /** In the backup. */
  readonly path: string;
  /** On this host. */
  readonly to: string;
  /** Set for a volume, and for a file or folder in it. */
  readonly volume?: { readonly app: string; readonly name: string; readonly isWhole: boolean };
}

/** A volume of another machine that must not replace the one of this host. */
export interface Skipped {
  readonly path: string;
  readonly volume: string;
  /** False: the records do not tell which of the two is newer. */
  readonly isOutdated: boolean;
}

export interface Plan {
  readonly places: readonly Place[];
  readonly skipped: readonly Skipped[];
}

/** What the decision needs to know about this host. */
export interface Destination {
  readonly isSameMachine: boolean;
  readonly volumesDir: string;
  has(path: string): boolean;
  /** Null: the folder is missing or empty. */
  volumeAt(path: string): VolumeUse | 'unrecorded' | null;
}

const appSandboxFile = '/etc/lithos/sandboxes/app@.yaml';

/** Throws if `only` names something that is not in the backup. */
export function planRestore(manifest: Manifest, only: readonly string[], host: Destination): Plan {
  const entries = new Map(manifest.entries.map((entry) => [entry.path, entry]));
  const children = groupBy(manifest.entries, ({ path }) => dirname(path));
  const saved = manifest.volumes;
  const chosen = chosenPaths(manifest, only, entries, saved);
  const isChosen = (path: string): boolean => chosen.some((each) => isBelow(path, each));
  // The backup's sandbox config and its link to another disk take effect if they are restored too.
  const ownDir = isChosen(appSandboxFile) ? saved.dir : host.volumesDir;
  const restoresLink = entries.get(saved.dir)?.kind === 'link' && isChosen(saved.dir) && !host.has(saved.dir);
  const toDir = restoresLink && ownDir === saved.dir ? saved.realDir : ownDir;
  const places: Place[] = [];
  const skipped: Skipped[] = [];

  function visit(entry: Entry): void {
    const { path, kind } = entry;
    const dir = [saved.realDir, saved.dir].find((each) => isBelow(path, each));
    const descend = (): void => children.get(path)?.forEach(visit);
    if (dir === undefined) {
      const isAbove = kind === 'folder' && [saved.realDir, saved.dir, toDir].some((each) => isBelow(each, path));
      if (isAbove) descend();
      else places.push({ path, to: path });
      return;
    }
    const to = toDir + path.slice(dir.length);
    const [app = '', name = '', ...inside] = path.slice(dir.length + 1).split('/');
    if (path === dir && kind === 'link') {
      if (restoresLink) places.push({ path, to: path });
    } else if (appNamePattern.test(app) && isVolumeName(name) && (inside.length > 0 || kind === 'folder')) {
      const volume = `${app}/${name}`;
      const isNamed = only.some((given) =>
        [dir, saved.dir].some((each) => isBelow(resolve(given), join(each, volume))),
      );
      const verdict = isNamed || host.isSameMachine ? 'replace' : compare(saved.records[volume], host.volumeAt(to));
      if (verdict === 'replace') places.push({ path, to, volume: { app, name, isWhole: inside.length === 0 } });
      else skipped.push({ path, volume, isOutdated: verdict === 'outdated' });
    } else if (belongsToOtherDisk(app, name)) return;
    else if (kind === 'folder' && (name === '' || app === '.lithos')) descend();
    else if (!host.has(to)) places.push({ path, to });
  }

  for (const path of chosen) visit(entries.get(path) as Entry);
  // A link and its target can both lead to a volume.
  return { places: [...new Map(places.map((place) => [place.to, place])).values()], skipped };
}

/** Each host assigns its own id ranges, and a record comes only with its volume. */
function belongsToOtherDisk(first: string, second: string): boolean {
  if (first === 'lost+found' || first.startsWith('.removed-volumes.')) return true;
  return first === '.lithos' ? second === 'ids' : isVolumeName(volumeOfRecord(second) ?? '');
}

/** The backup of a lost host may have an old copy of a volume that has since moved to this host. */
function compare(
  saved: VolumeUse | undefined,
  own: VolumeUse | 'unrecorded' | null,
): 'replace' | 'outdated' | 'unknown' {
  if (own === null) return 'replace';
  if (saved === undefined || own === 'unrecorded' || saved.id !== own.id) return 'unknown';
  return (saved.generation - own.generation || saved.usedAtMs - own.usedAtMs) >= 0 ? 'replace' : 'outdated';
}

/** Paths of entries, none of them within another. */
function chosenPaths(
  { roots }: Manifest,
  only: readonly string[],
  entries: ReadonlyMap<string, Entry>,
  { dir, realDir }: SavedVolumes,
): readonly string[] {
  if (only.length === 0) return roots.filter((root) => entries.has(root));
  const paths = only.flatMap((given) => {
    const path = given.startsWith('/') ? resolve(given) : given;
    const forms = isBelow(path, dir) ? [path, realDir + path.slice(dir.length)] : [path];
    // A backup of single volumes has no entry for the folder around them.
    const found = forms.flatMap((form) => (entries.has(form) ? [form] : roots.filter((root) => isBelow(root, form))));
    if (found.length === 0) throw new Error(`${given} is not in the backup, which has ${roots.join(', ')}`);
    const folder = join(dirname(path), volumeOfRecord(path.slice(dirname(path).length + 1)) ?? '');
    if (isBelow(path, dir) && recordPathOf(folder) === path)
      throw new Error(`${given} is the record of a volume, and comes only with it. Use: --only ${folder}`);
    return found;
  });
  return [...new Set(paths)].filter((path) => !paths.some((other) => other !== path && isBelow(path, other)));
}
