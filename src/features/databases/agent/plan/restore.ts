// Finds the volumes of `stellwerk db restore`, and refuses what cannot work before anything is changed.

import { appView, type Reader, requireActive } from '../../../../apps/deployment/cluster/requests.ts';
import { volumesOn } from '../../../../apps/deployment/cluster/volumes.ts';
import { stageOf } from '../../../../apps/model/stages.ts';
import type { VolumesView, VolumeView } from '../../../../apps/storage/model/view.ts';
import { isEntry, titleOf } from '../../engines.ts';
import { firstLoggedVersion, loggedVolumeOf } from '../../logged.ts';
import type { Restore } from '../../restore.ts';
import { renamingRefusal } from '../../versions.ts';
import { type Selected, selectIn } from '../select.ts';

export interface Located extends Selected {
  readonly volume: VolumeView;
  /** Of the whole app. */
  readonly all: VolumesView;
}

export async function locate(cluster: Reader, selected: Selected): Promise<Located> {
  const { app, title, process } = selected;
  const all = await volumesOn(cluster, app);
  const volume = all.volumes.find(({ name }) => name === process.volumes[0]);
  if (volume === undefined) throw new Error(`${title} has no data yet. See:  stellwerk status ${app}`);
  return { ...selected, volume, all };
}

/** Why the hosts cannot keep the log of this database, as a sentence. Null: they can. */
function unloggableText({ title, facts, engine, process, release }: Selected): string | null {
  const volume = loggedVolumeOf(facts, process.volumes);
  if (engine.family !== 'postgres' || !(Number(facts.version) >= firstLoggedVersion))
    return `${title} has ${titleOf(facts)}. The hosts keep a log only for PostgreSQL ${firstLoggedVersion} and later.`;
  if (volume === null) return `${title} has several volumes, and a log could return only one of them to a time.`;
  const { plain, log } = release.storage?.[volume] ?? {};
  if (plain) return `${title} has "snapshots: false", so no host keeps its log. Remove that key, and deploy.`;
  if (log || isEntry(facts)) return null;
  return release.source === 'compose'
    ? `No host keeps the log of ${title}. Deploy it again. Its data and its log must be in its volume, and it must be no replica.`
    : `${title} is no entry of "databases" in stellwerk.yaml and lacks the key durability, so no host keeps its log.`;
}

/** Throws unless the hosts keep the log. */
export function requireLog(source: Located): void {
  const { app, title, process, volume } = source;
  if (volume.log !== undefined) return;
  const volumes = [...new Set(process.volumes)].map((name) => `${app}/${name}`).join(' ');
  const reason = unloggableText(source);
  throw new Error(
    [
      reason ?? `No host keeps the log of ${title} yet. See:  stellwerk status ${app}`,
      `To return to a snapshot:  stellwerk volumes restore ${volumes} --at TIME`,
    ].join('\n'),
  );
}

/** The database that gets the data. */
export async function targetOf(cluster: Reader, source: Located, { into }: Pick<Restore, 'into'>): Promise<Located> {
  const target = into === undefined ? source : await stageDatabase(cluster, source, into);
  requireActive(target.view);
  const [update] = target.view.updates;
  if (update?.outcome === 'running')
    throw new Error(`r${update.release} of ${target.app} is being deployed; try again when that has ended`);
  return target;
}

async function stageDatabase(cluster: Reader, source: Located, app: string): Promise<Located> {
  const deploy = `stellwerk deploy --stage ${stageOf(app)?.stage}`;
  if ((await appView(cluster, app))?.releases[0] === undefined)
    throw new Error(`this cluster has no stage ${app}. Create it in the project folder:  ${deploy}`);
  const target = await selectIn(cluster, app, source.name);
  const [from, to] = [titleOf(source.facts), titleOf(target.facts)];
  if (from !== to || new Set(target.process.volumes).size > 1)
    throw new Error(
      `${source.title} has ${from} in one volume, and ${target.title} cannot open its files with ${to}. Give the stage the same entry of "databases", and run:  ${deploy}`,
    );
  const renaming = renamingRefusal(source.title, source.facts, target.facts);
  if (renaming !== null) throw new Error(`${target.title} would not find the data. ${renaming}`);
  return locate(cluster, target);
}
