// Says what becomes of copied files, and what to do if an instance cannot copy.
import { posix } from 'node:path';
import type { AppView, InstanceView } from '../../../../apps/model/api.ts';
import { isBelow } from '../../../../config/paths.ts';
import type { Volume } from '../../../../lithos/config/container.ts';

/** By mount point. */
export type Mounts = ReadonlyMap<string, Volume>;

/** The volume that has an absolute path, and the path within it. */
export function volumeAt(mounts: Mounts, path: string): { readonly volume: string; readonly rest: string } | null {
  const [point = '', mount] =
    [...mounts].filter(([each]) => isBelow(path, each)).sort(([a], [b]) => b.length - a.length)[0] ?? [];
  if (mount?.tag !== 'Persistent') return null;
  return {
    volume: posix.basename(mount.value.path),
    rest: posix.join(mount.value.subpath ?? '', posix.relative(point, path)),
  };
}

/** For a copy into an instance. `mounts` is null if they are unknown. */
export function warningsOf(
  app: Pick<AppView, 'processes'>,
  instance: InstanceView,
  mounts: Mounts | null,
  path: string,
): readonly string[] {
  if (mounts !== null && volumeAt(mounts, path) !== null) return [];
  const when = instance.keepsFiles ? 'is replaced' : 'restarts or is replaced';
  const loss = `lost when the instance ${when}, as by a deployment.`;
  const process = app.processes.find(({ instances }) =>
    instances.some(({ container }) => container === instance.container),
  );
  const others = (process?.instances ?? []).filter(
    ({ container, state }) => container !== instance.container && ['starting', 'ready', 'failing'].includes(state),
  );
  return [
    mounts === null
      ? `Unless ${path} is in a volume, the copy is ${loss}`
      : `${path} is not in a volume, so the copy is ${loss}${volumesText(mounts)}`,
    ...(others.length === 0
      ? []
      : [`Only ${instance.name} has the copy, and not ${others.map(({ name }) => name).join(', ')}.`]),
  ];
}

export function volumesText(mounts: Mounts | null): string {
  const points = [...(mounts ?? [])].flatMap(([point, mount]) =>
    mount.tag === 'Persistent' && !mount.value.readOnly ? point : [],
  );
  return points.length === 0 ? '' : ` Volumes are at ${points.join(', ')}.`;
}

/** The way to the files of an image that lacks the programs. */
export function alternativeText(app: string, direction: 'in' | 'out', mounts: Mounts | null, path: string): string {
  const found = mounts && path.startsWith('/') ? volumeAt(mounts, path) : null;
  const volume = `${app}/${found?.volume ?? 'VOLUME'}`;
  const add = 'Add BusyBox to the image.';
  if (direction === 'in')
    return `${add} Files of the project can go into "mounts" of stellwerk.yaml. To replace all files of a volume, run:  stellwerk volumes import ${volume} ARCHIVE`;
  if (found?.rest === '.') return `This needs no program in the image:  stellwerk volumes export ${volume} ARCHIVE`;
  const rest = found && /^[\w./-]+$/.test(found.rest) ? found.rest : 'PATH';
  return `${found ? 'This needs no program in the image' : `${add} For a file in a volume, run`}:  stellwerk volumes fetch ${volume} ${rest}`;
}

/** Rewords what the programs of the instance have said about a copy into `folder`. */
export function writeErrorText(errors: string, folder: string): string {
  return errors
    .replace(/^mkdir: .*\.stellwerk-cp-\w+\W*: (.*)$/m, (_, reason) => `cannot write in ${folder}: ${reason}`)
    .replace(/^tar: .*(?:Wrote only \d+ of \d+ bytes|short write)$/m, () => `${folder}: No space left on device`);
}
