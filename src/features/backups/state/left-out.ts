// Tells which data a backup does not protect.
import { existsSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { appOfSandbox, routerSandbox } from '../../../apps/model/names.ts';
import { appsStateOf } from '../../../apps/model/state.ts';
import { loadSandbox } from '../../../lithos/config/sandbox.ts';
import { peekSchedule } from '../../../verwalter/schedule/storage.ts';
import { holdersOf, stopCommand } from './holders.ts';
import { hostnameOf, storageDirOf } from './host.ts';
import type { Manifest } from './manifest.ts';
import { masterOn, realPathOn, volumesDirOf, volumesIn } from './volumes.ts';

/** Lines about the volumes that the backup lacks, and about those that changed while it was written. */
export function volumeNotes(base: string, { entries }: Pick<Manifest, 'entries'>): readonly string[] {
  const saved = new Set(entries.flatMap(({ kind, path }) => (kind === 'link' ? [] : [path])));
  const isSaved = (path: string): boolean => saved.has(path) || saved.has(realPathOn(base, path));
  const dir = volumesDirOf(base);
  const own = volumesIn(base, dir);
  const leftOut = own.filter((volume) => !isSaved(join(dir, volume)));
  const elsewhere = scheduledVolumes(base).filter(
    ({ volume, host }) => host !== hostnameOf(base) || !own.includes(volume),
  );
  const folders = sandboxFolders(base).filter(({ folder }) => existsSync(join(base, folder)) && !isSaved(folder));
  return [
    ...leftOut.map((volume) => `left out  the volume ${volume}. Add: --include ${includeFor(base, dir, volume)}`),
    ...folders.map(({ sandbox, folder }) => `left out  the files of ${sandbox}. Add: --include ${folder}`),
    ...elsewhere.map(({ volume, host }) =>
      host === hostnameOf(base)
        ? `left out  the volume ${volume}, which is missing on this host. See: stellwerk status`
        : `left out  the volume ${volume}, which is on ${host}. Make a backup there.`,
    ),
    ...own.filter((volume) => !leftOut.includes(volume)).flatMap((volume) => inUseNote(base, dir, volume)),
  ];
}

/** A backup does not follow links within a folder. */
function includeFor(base: string, dir: string, volume: string): string {
  const path = join(dir, volume);
  return realPathOn(base, path) === join(realPathOn(base, dir), volume) ? dir : path;
}

function inUseNote(base: string, dir: string, volume: string): readonly string[] {
  const [app = ''] = volume.split('/');
  return holdersOf(base, join(dir, volume)).map((holder) => {
    const command = stopCommand(base, app, holder);
    const advice =
      command === null ? `Repeat the backup when ${holder} has ended.` : `To stop its process first: ${command}`;
    return `in use    the volume ${volume}, so its copy may be inconsistent. ${advice}`;
  });
}

/** From the stored schedule, so that the agent need not run. */
function scheduledVolumes(base: string): readonly { readonly volume: string; readonly host: string }[] {
  const state = appsStateOf(peekSchedule(storageDirOf(base))?.data);
  return Object.values(state?.apps ?? {}).flatMap(({ name, volumes }) =>
    Object.entries(volumes).map(([volume, host]) => ({ volume: `${name}/${volume}`, host })),
  );
}

/** The writable folders of sandboxes that are not apps. */
function sandboxFolders(base: string): readonly { readonly sandbox: string; readonly folder: string }[] {
  const dir = masterOn(base)?.sandboxesDir;
  if (dir === undefined || !existsSync(dir)) return [];
  return readdirSync(dir).flatMap((file) => {
    const sandbox = basename(file, '.yaml');
    if (sandbox === file || sandbox === routerSandbox || appOfSandbox(sandbox) !== null) return [];
    const loaded = loadSandbox(join(dir, file));
    const folders = loaded.kind === 'refused' ? [] : new Set(loaded.value.writablePaths.values());
    return [...folders].map((folder) => ({ sandbox, folder }));
  });
}
