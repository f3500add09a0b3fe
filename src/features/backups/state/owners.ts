// The files of a volume belong to the id range of its app, which may differ from host to host.
import { join } from 'node:path';
import { appIdRanges } from '../../../apps/model/app-sandbox.ts';
import { sandboxOf } from '../../../apps/model/names.ts';
import { claimIdRange, findIdRange, idsPerRange, releaseIdRange } from '../../../lithos/config/id-range.ts';
import type { Manifest } from './manifest.ts';
import type { Place } from './plan.ts';
import { isThere } from './swap.ts';
import { appSandboxOn } from './volumes.ts';

export interface Owners {
  /** Translates a user or group id of the backup. */
  idOf(saved: number): number;
  /** Frees the range if it was claimed only for this restore. */
  release(): void;
}

export const sameOwners: Owners = { idOf: (saved) => saved, release: () => {} };

/** Gives the app of a volume its range on this host. Ranges of other apps stay theirs. */
export function claimOwners(base: string, manifest: Manifest, { path, to, volume }: Place): Owners {
  if (volume === undefined) return sameOwners;
  const sandbox = sandboxOf(volume.app);
  const config = appSandboxOn(base, volume.app);
  const idRanges = config === null ? appIdRanges : config.idRanges;
  const from = idRanges && savedRange(manifest, sandbox, path, idRanges.first);
  if (idRanges === null || from === null) return sameOwners;
  const volumesDir = to.slice(0, to.indexOf(`/${volume.app}/${volume.name}`));
  const recordsDir = join(base, config?.recordsDir ?? join(volumesDir, '.lithos'));
  const linkOf = (first: number): string => join(recordsDir, 'ids', `${first}`);
  // A new host gets its sandbox config from this backup, so the saved range is valid there.
  const outside = config === null && !isThere(linkOf(from)) ? from : findIdRange(recordsDir, idRanges, sandbox);
  if (outside === null) throw new Error(`no range of user ids is free for ${volume.app}; see ${recordsDir}/ids`);
  const settings = { idRanges, recordsDir, uidMap: [{ inside: 0, outside, count: idsPerRange }] };
  const isNew = !isThere(linkOf(outside));
  const problem = claimIdRange(settings, sandbox);
  if (problem !== null) throw new Error(problem);
  return {
    idOf: (saved) => (saved >= from && saved < from + idsPerRange ? saved - from + outside : saved),
    release: () => isNew && releaseIdRange(settings, sandbox),
  };
}

/** The first id of the app's range on the saved host. A backup of one volume shows it only by the owner. */
function savedRange({ entries }: Manifest, sandbox: string, path: string, first: number): number | null {
  const uid = entries.find((entry) => entry.path === path)?.uid ?? 0;
  const recorded = entries
    .map((entry) => (entry.kind === 'link' && entry.target === sandbox ? /\/ids\/(\d+)$/.exec(entry.path)?.[1] : null))
    .map(Number)
    .find((start) => start > 0 && uid >= start && uid < start + idsPerRange);
  return recorded ?? (uid < first ? null : uid - ((uid - first) % idsPerRange));
}
