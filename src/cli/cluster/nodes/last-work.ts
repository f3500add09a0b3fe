// Describes what ran on a removed host.
import type { LastWork } from '../../../agent/removal/remove.ts';
import { appOfSandbox, reservedAppNames, routerSandbox } from '../../../apps/model/names.ts';

/** `listsVolumes`: the caller says how each volume of the host continues. */
export function lastWorkLines(work: LastWork, listsVolumes: boolean): readonly string[] {
  const { containers, roles, folders, diverged = [] } = work;
  const sandboxIn = (container: string): string => container.split('/', 1)[0] ?? '';
  const apps = [...new Set(containers?.flatMap((each) => appOfSandbox(sandboxIn(each)) ?? []))];
  const others = (containers ?? []).filter(
    (each) => appOfSandbox(sandboxIn(each)) === null && sandboxIn(each) !== routerSandbox,
  );
  const otherRoles = roles.filter((role) => !apps.includes(role) && !reservedAppNames.includes(role));
  const ran = [
    ...diverged.map((message) => `Keep its disk until you have decided about this data: ${message}.`),
    ...(containers === null ? ['It is not known which containers ran there last.'] : []),
    ...(apps.length === 0 ? [] : [`Apps that ran there last: ${apps.join(', ')}.`]),
    ...(others.length > 0 || containers?.length === 0
      ? [`Containers that ran there last: ${others.join(', ') || 'none'}.`]
      : []),
    ...(otherRoles.length === 0 ? [] : [`Roles in its last schedule: ${otherRoles.join(', ')}.`]),
  ];
  if (folders.length === 0 || (listsVolumes && others.length === 0)) return ran;
  return [
    ...ran,
    `They could write to ${folders.join(', ')}. Only the volumes of apps can have copies on other hosts; see docs/guides/recovery.md.`,
    'On other hosts, containers that are not apps start with what is in their folders there. To fill such a folder from a backup file, run on the host that takes over:',
    '  stellwerk hosts restore BACKUP --only FOLDER',
  ];
}
