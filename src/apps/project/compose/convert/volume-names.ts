// Decides which volume of the app stands for a named volume of Compose.
//
// In Compose, `name` identifies the data, and the key is only a reference within the file. But users know a volume by
// its key, and `name` usually begins with the name of the project. So a new volume gets the name of its key, and the
// release records the `name` that it stands for.
import type { ComposeModel } from '../load/model.ts';
import { volumeNameOf } from './volumes.ts';

/** The `name` in Compose, by the name of the volume. */
export type ComposeNames = Readonly<Record<string, string>>;

export interface KnownVolumes {
  /** The volumes that the app has from earlier deployments. */
  readonly volumes: readonly string[];
  /** What the last release has recorded for those that still exist. */
  readonly names?: ComposeNames;
  /** They are those of production, for a new stage. Its variables may give the same volume another `name`. */
  readonly isBorrowed?: boolean;
}

export interface NamedVolumes {
  /** The text from which the name of the volume is derived, by the key in Compose. */
  readonly meanings: ReadonlyMap<string, string>;
  readonly names: ComposeNames;
}

export function nameVolumes(
  { name: project, volumes: declared = {} }: Pick<ComposeModel, 'name' | 'volumes'>,
  { volumes: existing, names: before = {}, isBorrowed = false }: KnownVolumes,
): NamedVolumes {
  const recorded = new Map(Object.entries(before));
  const all = Object.entries(declared).map(([key, { name = `${project}_${key}` }]) => ({
    ...{ key, name, own: volumeNameOf(key) },
    isDefault: name === `${project}_${key}`,
  }));
  type Entry = (typeof all)[number];
  const chosen = new Map<Entry, string>();
  const isFree = (volume: string, { name }: Entry): boolean =>
    [...chosen].every(([other, its]) => its !== volume || other.name === name);
  const mayTake = (volume: string, entry: Entry): boolean =>
    isFree(volume, entry) && (entry.isDefault || isBorrowed || !recorded.has(volume));
  const rules: readonly ((entry: Entry) => string | undefined)[] = [
    ({ name, own }) => (recorded.get(own) === name ? own : [...recorded].find(([, its]) => its === name)?.[0]),
    (entry) => (existing.includes(entry.own) && mayTake(entry.own, entry) ? entry.own : undefined),
    // A new key takes over from a former one with `name: PROJECT_KEY`, or finds a volume that is called like its `name`.
    (entry) =>
      (entry.isDefault
        ? []
        : [entry.name.startsWith(`${project}_`) ? entry.name.slice(project.length + 1) : entry.name, entry.name]
      )
        .map(volumeNameOf)
        .find((volume) => existing.includes(volume) && mayTake(volume, entry)),
    (entry) => {
      const twin = [...chosen].find(([other]) => other.name === entry.name);
      // Two keys that differ only in spelling are refused later.
      const isClash = [...chosen].some(([other, its]) => other.own === entry.own && its === entry.own);
      return twin?.[1] ?? (isClash || mayTake(entry.own, entry) ? entry.own : unusedName(entry));
    },
  ];
  function unusedName(entry: Entry): string {
    for (let count = 1; ; count++) {
      const volume = volumeNameOf(count === 1 ? entry.name : `${entry.name}-${count}`);
      if (
        !existing.includes(volume) &&
        !recorded.has(volume) &&
        isFree(volume, entry) &&
        all.every(({ own }) => own !== volume)
      )
        return volume;
    }
  }
  for (const rule of rules) {
    for (const entry of all.filter((each) => !chosen.has(each))) {
      const volume = rule(entry);
      if (volume !== undefined) chosen.set(entry, volume);
    }
  }

  // The record of an unused volume stays, so that a return to its `name` finds the data.
  const names = new Map(isBorrowed ? [] : recorded);
  for (const [{ name, own, isDefault }, volume] of chosen) {
    if (isDefault && volume === own) names.delete(volume);
    else names.set(volume, name);
  }
  const keyOf = (volume: string): string =>
    [...chosen].find(([{ own }, its]) => own === volume && its === volume)?.[0].key ?? volume;
  return {
    meanings: new Map([...chosen].map(([{ key, own }, volume]) => [key, volume === own ? key : keyOf(volume)])),
    names: Object.fromEntries([...names].sort(([a], [b]) => (a < b ? -1 : 1))),
  };
}
