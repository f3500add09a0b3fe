import { appsView, requireSchedule } from '../../../apps/deployment/cluster/requests.ts';
import { titleOf, volumesOn } from '../../../apps/deployment/cluster/volumes.ts';
import { appNamePattern } from '../../../apps/model/names.ts';
import { type Choice, choose, type Moment } from '../../../apps/storage/model/choose.ts';
import type { VolumesView, VolumeView } from '../../../apps/storage/model/view.ts';
import { timeText } from '../../../base/time-text.ts';
import { UsageError } from '../../../client/exits.ts';
import { suggestion } from '../../../config/suggest.ts';
import type { Session } from '../../remote/session.ts';

/** Reads `APP/VOLUME`, or `VOLUME` in a project folder. */
export async function volumeName(session: Session, word: string): Promise<Pick<VolumeView, 'app' | 'name'>> {
  const [, named, name] = /^(?:([^/]+)\/)?(\w[\w.-]*)$/.exec(word) ?? [];
  const usage = new UsageError(`${word}: expected APP/VOLUME, such as shop/data`);
  if (name === undefined) throw usage;
  const app = await session.appOr(named).catch(() => Promise.reject(usage));
  if (!appNamePattern.test(app)) throw usage;
  return { app, name };
}

export function volumeNamed({ volumes }: VolumesView, wanted: Pick<VolumeView, 'app' | 'name'>): VolumeView {
  const found = volumes.find(({ name }) => name === wanted.name);
  if (found !== undefined) return found;
  const names = volumes.map(({ name }) => name);
  throw new Error(
    `there is no volume ${titleOf(wanted)}${names.length === 0 ? '; see: stellwerk volumes list --all' : suggestion(wanted.name, names)}`,
  );
}

export async function oneVolume(session: Session, word: string): Promise<{ view: VolumesView; volume: VolumeView }> {
  const wanted = await volumeName(session, word);
  const view = await knownVolumes(session, wanted.app);
  return { view, volume: volumeNamed(view, wanted) };
}

export interface Selection {
  readonly app: string;
  readonly view: VolumesView;
  readonly volumes: readonly VolumeView[];
}

/** Some volumes of one app, or all of them for `APP` and for no words. A volume of the project comes before an app. */
export async function someVolumes(session: Session, words: readonly string[]): Promise<Selection> {
  const [first] = words;
  if (words.length <= 1 && !first?.includes('/')) {
    const own = first === undefined ? null : await session.ownApp();
    const isOwn = own !== null && (await volumesOn(session.cluster, own)).volumes.some(({ name }) => name === first);
    if (!isOwn) return allVolumes(session, await session.appOr(first));
  }
  const wanted = await Promise.all(words.map((word) => volumeName(session, word)));
  const app = wanted[0]?.app ?? '';
  if (wanted.some((each) => each.app !== app)) throw new UsageError('the volumes must belong to one app');
  const view = await knownVolumes(session, app);
  return { app, view, volumes: [...new Set(wanted.map((each) => volumeNamed(view, each)))] };
}

/** Throws if the cluster cannot know whether the app has volumes. */
async function knownVolumes({ cluster }: Session, app: string): Promise<VolumesView> {
  const view = await volumesOn(cluster, app);
  if (view.volumes.length === 0) requireSchedule(await appsView(cluster, ''));
  return view;
}

async function allVolumes(session: Session, app: string): Promise<Selection> {
  const view = await knownVolumes(session, app);
  const volumes = view.volumes.filter(({ state }) => ['ready', 'changing', 'lost'].includes(state));
  if (volumes.length === 0) throw new Error(`there is no app ${app} with volumes; see: stellwerk volumes list --all`);
  return { app, view, volumes };
}

/** Qualifies the statement that a snapshot does not exist. */
export function unlistedText(silent: VolumesView['silent']): string {
  const hosts = Object.entries(silent).map(([host, reason]) => `${host} (${reason})`);
  return hosts.length === 0 ? '' : `, unless it is on ${hosts.join(' or ')}`;
}

/** Throws unless each volume has a snapshot for that moment, and each id is used. */
export function chosen(
  volumes: readonly VolumeView[],
  moment: Moment,
  silent: VolumesView['silent'],
): readonly Choice[] {
  const choices = choose(volumes, moment);
  const see = (volume: VolumeView | undefined): string =>
    `see: stellwerk volumes snapshots ${volume && titleOf(volume)}`;
  const unknown = 'ids' in moment && moment.ids.find((id) => !choices.some((each) => each?.snapshot.id === id));
  if (unknown)
    throw new Error(
      `${unknown} is no snapshot of ${volumes.map(titleOf).join(' or ')}${unlistedText(silent)}; ${see(volumes[0])}`,
    );
  return volumes.map((volume, index) => {
    const choice = choices[index];
    if (choice) return choice;
    const { obstacle, host, snapshots, filled, app } = volume;
    if (snapshots.length === 0 && obstacle !== null)
      throw new Error(`${titleOf(volume)} has no snapshots on ${host}: ${obstacle}`);
    const time = 'atMs' in moment ? timeText(moment.atMs) : 'that time';
    if (filled && (snapshots.some(({ isPartial }) => isPartial) || ('atMs' in moment && moment.atMs < filled.at)))
      throw new Error(
        [
          `${titleOf(volume)} has no complete snapshot from ${time} or earlier. Until the upgrade at ${timeText(filled.at)}, the data was in ${app}/${filled.from}.`,
          `For its snapshots, see:  stellwerk volumes snapshots ${app}/${filled.from}`,
          `To return to one, run "stellwerk db upgrade ${app}/${filled.process} --undo", and repeat this command for that volume.`,
        ].join('\n'),
      );
    throw new Error(`${titleOf(volume)} has no snapshot from ${time} or earlier; ${see(volume)}`);
  });
}
