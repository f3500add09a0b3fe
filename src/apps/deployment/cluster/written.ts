// What commands say about data that instances have written outside their volumes.

import { ask } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import type { AppView } from '../../model/api.ts';
import type { WrittenData, WrittenView } from '../../storage/model/written.ts';
import { writtenText } from '../../storage/model/written-text.ts';

/** Empty after a failure. */
export async function writtenOf(
  cluster: Pick<Cluster, 'get'>,
  app: string,
  query: { readonly discarded?: '' | 'all' } | '?discarded' = {},
): Promise<WrittenView> {
  const reply = await ask(cluster, 'GET /v1/apps/:app/written', {
    params: { app },
    query: query === '?discarded' ? { discarded: '' } : query,
  });
  return { instances: [], silent: {}, ...(reply.ok && reply.value) };
}

interface Lost extends WrittenData {
  /** The release gives the process this volume, which exists already. */
  readonly filledVolume?: string | undefined;
}

/** A new volume takes over the written files. One over code would hide later releases. */
function keepingText(app: string, { name, process, folders, isKept, filledVolume }: Lost): string {
  const [first, ...others] = folders;
  if (first === undefined) return 'To keep it, wait until that host is back.';
  const path = /^[\w./@+-]+$/.test(first.path) ? first.path : null;
  if (isKept && path !== null && folders.every(({ isForData }) => isForData)) {
    const which = others.length === 0 ? `add "volumes: {${path}: NAME}"` : 'give each folder a volume';
    return `To keep it, ${which} and deploy. The process then has only one instance, whose files move into the volume.`;
  }
  const save = `stellwerk exec ${app}/${name} -- tar -cC ${path ?? 'FOLDER'} . > ${name}.tar`;
  if (filledVolume !== undefined) {
    const add = `stellwerk exec ${app}/${process} -- tar -xkC ${path ?? 'FOLDER'} < ${name}.tar`;
    return `The volume "${filledVolume}" already has other files, which an import would replace. To have both, run "${save}" now, and "${add}" afterwards.`;
  }
  const isOneVolume = path !== null && first.isForData && others.length === 0;
  const place = isOneVolume ? 'give the folder a volume' : 'make the program use a volume';
  return `To keep it, save ${others.length === 0 ? 'it with' : 'each folder as in'} "${save}", ${place}, and see "stellwerk volumes import --help".`;
}

/** `status` names only the newest, and `apps files` all. */
const mostDiscarded = 3;

export function writtenNotes(
  app: string,
  { instances, discarded = [], cannotKeep = [] }: WrittenView,
): readonly string[] {
  return [
    ...cannotKeep.map(
      (host) =>
        `On ${host}, instances lose their written files at each start, although they should keep them. That needs ext4, XFS, btrfs or F2FS for /var/lib/stellwerk/written.`,
    ),
    ...instances.flatMap((each) => [
      `${writtenText(each)}. It has no backup, and is lost when the instance ${each.isKept ? 'is replaced or moves' : 'starts again'}.`,
      `  ${keepingText(app, each)}`,
    ]),
    ...discarded
      .slice(0, mostDiscarded)
      .flatMap((each) => [
        `A former ${writtenText(each)}. No instance has it any more, unless it has moved into a volume.`,
        `  For a week, you can fetch it:  stellwerk apps files ${app} --fetch ${each.id} > files.tar`,
      ]),
  ];
}

/** `action` is the subject of a sentence, such as "This release". */
export function lossWarnings(app: string, lost: readonly Lost[], action: string): readonly string[] {
  return lost.map(
    (each) =>
      `${writtenText(each)}. ${action} discards it. ${keepingText(app, each)} If such files are disposable, set "keep-files: false".`,
  );
}

/** The data that may end with its instance when processes shrink to these numbers. The scheduler keeps the data that it knows. */
export function lostByShrinking(
  view: Pick<AppView, 'processes'> | null,
  written: readonly WrittenData[],
  counts: ReadonlyMap<string, number>,
): readonly WrittenData[] {
  return (view?.processes ?? []).flatMap(({ name, wanted, instances }) => {
    const count = counts.get(name) ?? wanted;
    const own = written.filter(({ process }) => process === name);
    const known = instances.flatMap((each) => (each.hasData ? each.name : []));
    const isSafe = known.length <= count && own.every((each) => known.includes(each.name));
    return count >= wanted || isSafe ? [] : own;
  });
}

/** For a command that has no plan, and so does not know which processes it replaces. */
export async function possibleLosses(
  cluster: Pick<Cluster, 'get'>,
  app: string,
  action: string,
): Promise<readonly string[]> {
  const { instances } = await writtenOf(cluster, app);
  return lossWarnings(app, instances, `If it changes that process, ${action}`);
}

/** The warnings for an action that replaces the instances of these processes. */
export async function lossesOf(
  cluster: Pick<Cluster, 'get'>,
  app: string,
  processes: readonly string[],
  action: string,
): Promise<readonly string[]> {
  const { instances } = processes.length === 0 ? { instances: [] } : await writtenOf(cluster, app);
  return lossWarnings(
    app,
    instances.filter(({ process }) => processes.includes(process)),
    action,
  );
}
