import { otherVersionRefusal, otherVersions } from '../../../features/databases/other-versions.ts';
import type { VolumeView } from '../../storage/model/view.ts';
import type { Candidate } from '../candidate.ts';
import { titleOf } from '../cluster/volumes.ts';
import { type Findings, findings } from './finding.ts';

/** Checks that `--data-from` can fill the volumes of the stage, and names those that it leaves alone. */
export function unfitSourceVolumes({ session: { app, options }, release, dataSource }: Candidate): Findings {
  if (dataSource === undefined) return [];
  const { app: source, offered, used, kept, seeds } = dataSource;
  const keeps = `${app} keeps the data that it has in: ${kept.join(', ')}. For new data from ${source}, first run:  stellwerk apps remove ${app} --volumes`;
  const notes = findings('note', 'data-kept', kept.length > 0 ? keeps : null);
  const refused = (code: string, text: string | null): Findings =>
    findings('error', code, text && `--data-from: ${text}`);

  const empty = used.filter((name) => !kept.includes(name) && !offered.includes(name));
  const wanted = otherVersions(release, offered).some(({ database }) =>
    empty.includes(database.process.volumes[0] ?? ''),
  );
  const ofVersion = wanted && !options.allowVersionChange ? otherVersionRefusal(source, release, offered) : null;
  if (ofVersion !== null) return [...notes, ...refused('database-changed', ofVersion)];
  if (seeds.length + kept.length === 0)
    return refused(
      'data-source',
      `the volumes of ${source} (${offered.join(', ') || 'none'}) are not those of the stage (${used.join(', ') || 'none'})`,
    );
  const lacks = empty.map((name) => `${source} has no volume "${name}", so it starts without data.`);
  return [
    ...notes,
    ...findings('warning', 'data-missing', lacks),
    ...seeds.flatMap((volume) => refused('data-unavailable', obstacleOf(volume))),
  ];
}

function obstacleOf(volume: VolumeView): string | null {
  const { app, state, host, obstacle } = volume;
  if (state !== 'ready') return `${titleOf(volume)} is ${state}; see:  stellwerk status ${app}`;
  return obstacle === null ? null : `${titleOf(volume)} has no snapshots on ${host}: ${obstacle}`;
}
