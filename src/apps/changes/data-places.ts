// Finds the programs that would start without their data, although no volume is lost.
import { posix } from 'node:path';
import { isBelow } from '../../config/paths.ts';
import type { Release } from '../model/release.ts';
import { containerOf, type ImageReader } from './contents.ts';

/** Where a process has its data. */
export interface DataPlaces {
  readonly volumes: readonly string[];
  /** The names of the volumes by mount point. Null: its container config is not available. */
  readonly mounts: ReadonlyMap<string, string> | null;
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
    places.set(name, {
      volumes: program.volumes,
      mounts: config && new Map(mounts),
      environ: new Map(config?.environ ?? []),
    });
  }
  return places;
}

/** `filled` are the volumes that exist, or that get data before the start. Returns complete sentences. */
export function dataChanges(app: string, before: Places, after: Places, filled: readonly string[]): DataChanges {
  const [replaced, doubts] = [new Set<string>(), new Set<string>()];
  for (const [name, now] of after) {
    // A new process may be a renamed one.
    const formers = [...before].filter(([other]) => (before.has(name) ? other === name : !after.has(other)));
    for (const [former, old] of formers) {
      for (const [from, to, place] of replacements(old, now, former === name)) {
        if (!filled.includes(from) || filled.includes(to)) continue;
        replaced.add(
          `${name} would get the new volume "${to}"${place} instead of "${from}", which has its data. To keep the data, first run:  stellwerk volume rename ${app}/${from} ${to}`,
        );
      }
      if (former === name) for (const text of displacements(old, now, filled)) doubts.add(`${name} ${text}`);
    }
  }
  return { replaced: [...replaced], doubts: [...doubts] };
}

function replacements(
  old: DataPlaces,
  now: DataPlaces,
  isSame: boolean,
): readonly (readonly [string, string, string])[] {
  if (old.mounts !== null && now.mounts !== null) {
    return [...old.mounts].flatMap(([path, from]) => {
      const to = now.mounts?.get(path);
      return to === undefined ? [] : [[from, to, ` at ${path}`] as const];
    });
  }
  const [dropped, added] = [without(old.volumes, now.volumes), without(now.volumes, old.volumes)];
  return isSame ? dropped.flatMap((from) => added.map((to) => [from, to, ''] as const)) : [];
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
