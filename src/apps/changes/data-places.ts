// Finds the programs that would start without their data, although no volume is lost.
import { posix } from 'node:path';
import { isBelow } from '../../config/paths.ts';
import { containerOf, type ImageReader } from '../model/contents.ts';
import type { Release } from '../model/release.ts';

/** Where a process has its data. */
export interface DataPlaces {
  readonly volumes: readonly string[];
  /** The names of the volumes by mount point. Null: its container config is not available. */
  readonly mounts: ReadonlyMap<string, string> | null;
  /** Those of `mounts` that have the whole volume. */
  readonly wholeMounts?: ReadonlyMap<string, string>;
  readonly environ: ReadonlyMap<string, string>;
}

/** By the name of the process. */
export type Places = ReadonlyMap<string, DataPlaces>;

export interface DataChanges {
  /** A new volume takes the place of one with data. */
  readonly replaced: readonly string[];
  /** The process may look for its data in another place. */
  readonly doubts: readonly string[];
}

export async function placesOf({ processes }: Release, images: ImageReader | null): Promise<Places> {
  const places = new Map<string, DataPlaces>();
  for (const [name, program] of Object.entries(processes)) {
    const config = images === null || program.volumes.length === 0 ? null : await containerOf(images, program);
    const mounts = [...(config?.volumes ?? [])].flatMap(([path, volume]) =>
      volume.tag === 'Persistent' ? [[path, posix.basename(volume.value.path)] as const] : [],
    );
    const isPart = (path: string): boolean => {
      const volume = config?.volumes.get(path);
      return volume?.tag === 'Persistent' && Boolean(volume.value.subpath);
    };
    places.set(name, {
      volumes: program.volumes,
      mounts: config && new Map(mounts),
      wholeMounts: new Map(mounts.filter(([path]) => !isPart(path))),
      environ: new Map(config?.environ ?? []),
    });
  }
  return places;
}

/** A process loses the filled volumes `from`, and gets the new ones `to`. */
interface Replacement {
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** Absent: the mount points are unknown. */
  readonly path?: string;
}

/**
 * `filled` are the volumes that exist, or that get data before the start. `used` are those of the new release.
 * Returns complete sentences.
 */
export function dataChanges(
  app: string,
  before: Places,
  after: Places,
  filled: readonly string[],
  used: readonly string[] = [...after.values()].flatMap(({ volumes }) => volumes),
): DataChanges {
  const found: (Replacement & { readonly name: string })[] = [];
  const doubts = new Set<string>();
  for (const [name, now] of after) {
    // A new process may be a renamed one.
    const formers = [...before].filter(([other]) => (before.has(name) ? other === name : !after.has(other)));
    for (const [former, old] of formers) {
      for (const each of replacements(old, now, former === name)) {
        const [from, to] = [each.from.filter((volume) => filled.includes(volume)), without(each.to, filled)];
        if (from.length > 0 && to.length > 0) found.push({ ...each, from, to, name });
      }
      if (former === name) for (const text of displacements(old, now, filled)) doubts.add(`${name} ${text}`);
    }
  }
  const replaced = found.map(({ name, ...each }) => {
    const { from, to, path } = each;
    const head = `${name} would get ${newVolumes(to)}${path === undefined ? '' : ` at ${path}`} instead of ${quoted(from)}, which ${from.length > 1 ? 'have' : 'has'} its data.`;
    const movable = without(from, used);
    if (movable.length === 0) return `${head} The release still uses ${quoted(from)} elsewhere.`;
    const isDisputed = found.some((other) => shares(other.from, from) !== shares(other.to, to));
    if (isDisputed) return `${head} ${renameAdvice(app)}`;
    return path === undefined
      ? `${head} ${renameAdvice(app, { from: movable, to })}`
      : `${head} To keep the data, first run:  stellwerk volumes rename ${app}/${from[0]} ${to[0]}`;
  });
  return { replaced: [...new Set(replaced)], doubts: [...doubts] };
}

/** For an app without a serving release, such as a removed one. Nothing tells where its `kept` volumes were mounted. */
export function changesAfterRemoval(app: string, kept: readonly string[], used: readonly string[]): DataChanges {
  const [from, to] = [without(kept, used), without(used, kept)];
  const text = `${app} would get ${newVolumes(to)}, and would not use the data that it has kept in ${quoted(from)}. ${renameAdvice(app, { from, to })}`;
  return { replaced: from.length > 0 && to.length > 0 ? [text] : [], doubts: [] };
}

/** Names the volumes only if there is one way to pair them. */
function renameAdvice(app: string, { from, to }: Replacement = { from: [], to: [] }): string {
  return from.length === 1 && to.length === 1
    ? `If "${to[0]}" is the new name of "${from[0]}", first run:  stellwerk volumes rename ${app}/${from[0]} ${to[0]}`
    : `If a volume only has a new name, first run:  stellwerk volumes rename ${app}/OLD NEW`;
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `"${name}"`).join(', ');
}

function newVolumes(names: readonly string[]): string {
  return `the new ${names.length > 1 ? 'volumes' : 'volume'} ${quoted(names)}`;
}

function replacements(old: DataPlaces, now: DataPlaces, isSame: boolean): readonly Replacement[] {
  if (old.mounts !== null && now.mounts !== null) {
    return [...old.mounts].flatMap(([path, from]) => {
      const to = now.mounts?.get(path);
      return to === undefined ? [] : [{ from: [from], to: [to], path }];
    });
  }
  return isSame ? [{ from: without(old.volumes, now.volumes), to: without(now.volumes, old.volumes) }] : [];
}

function shares(names: readonly string[], others: readonly string[]): boolean {
  return names.some((name) => others.includes(name));
}

function without(names: readonly string[], others: readonly string[]): readonly string[] {
  return names.filter((name) => !others.includes(name));
}

/** The volume that has the path, and the rest of the path. */
function locate({ mounts }: DataPlaces, path: string): { readonly volume: string; readonly rest: string } | null {
  const [found] = [...(mounts ?? [])].filter(([point]) => isBelow(path, point)).sort(([a], [b]) => b.length - a.length);
  return found === undefined ? null : { volume: found[1], rest: posix.relative(found[0], path) };
}

/** Such as PGDATA, which the image of PostgreSQL 18 has moved. */
const dataVariable = /DATA/;

function displacements(old: DataPlaces, now: DataPlaces, filled: readonly string[]): readonly string[] {
  const kept = [...(old.mounts ?? [])].filter(
    ([path, volume]) => filled.includes(volume) && now.mounts?.get(path) === volume,
  );
  const added = [...(now.mounts ?? [])].filter(([path, volume]) => !filled.includes(volume) && !old.mounts?.has(path));
  const nested = added.flatMap(([path, volume]) =>
    kept.flatMap(([point, other]) => {
      const start = `gets the new volume "${volume}" at ${path}`;
      if (isBelow(point, path))
        return `${start}, above "${other}" at ${point}. If its image now keeps the data elsewhere in ${path}, it starts without the data of "${other}".`;
      return isBelow(path, point) ? `${start}, which hides the files that "${other}" has there.` : [];
    }),
  );
  const moved = [...old.environ].flatMap(([variable, from]) => {
    const to = now.environ.get(variable);
    if (!dataVariable.test(variable) || !from.startsWith('/') || !to?.startsWith('/') || to === from) return [];
    const [was, is] = [locate(old, from), locate(now, to)];
    if (was === null || !filled.includes(was.volume) || (was.volume === is?.volume && was.rest === is.rest)) return [];
    return `gets ${variable}=${to} instead of ${from}, so it may start without its data in the volume "${was.volume}".`;
  });
  return [...moved, ...nested];
}
