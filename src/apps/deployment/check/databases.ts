// Checks that each database keeps its data and its clients.

import { factsOf } from '../../../features/databases/engines.ts';
import { otherVersionRefusal } from '../../../features/databases/other-versions.ts';
import {
  allowOption,
  entriesWithOtherImages,
  firstRenamingRefusal,
  versionRefusal,
} from '../../../features/databases/versions.ts';
import { filledVolumes } from '../../model/filled-volumes.ts';
import { stageOf } from '../../model/stages.ts';
import { loginWarnings } from '../../project/databases.ts';
import type { Candidate } from '../candidate.ts';
import { keptRelease } from '../cluster/kept-release.ts';
import { keptVolumes } from '../cluster/volumes.ts';
import { addedEntries, limitRefusals } from './database-rules.ts';
import { unsent } from './decide.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

export async function changedDatabases({ session, view, old, release }: Candidate): Promise<Findings> {
  const { app, cluster, options } = session;
  if (options.allowVersionChange) return [];
  const processes = Object.values(release.processes);
  const changed = (text: string | null): Findings => findings('error', 'database-changed', text && unsent(text));
  if (!view?.release || old !== null) {
    const added = addedEntries(old, release);
    const kept = Object.keys(added.processes).length === 0 ? [] : (await keptVolumes(cluster, app)).volumes;
    const ofAdded = otherVersionRefusal(app, added, kept);
    if (ofAdded !== null || !view) return changed(ofAdded);
    if (old !== null) return changed(versionRefusal(app, old, release, filledVolumes(view)));
    const [last] = view.releases;
    const failed = last && kept.length > 0 ? await keptRelease(cluster, app, last.number).catch(() => null) : null;
    return changed(failed && firstRenamingRefusal(app, failed, release, kept));
  }
  if (processes.every((each) => factsOf(each) === null)) return [];
  const text = `r${view.release} cannot be read, so the versions of its databases are unknown. Try again, or add ${allowOption}`;
  return findings('error', 'database-unknown', text);
}

export function staleDatabaseImages({ session: { app, options }, old, release, promotedFrom }: Candidate): Findings {
  if (!old || !promotedFrom || stageOf(app) !== null || options.allowVersionChange) return [];
  const stale = entriesWithOtherImages(old, release);
  if (stale.length === 0) return [];
  // With another major version, the option would also give the database another volume.
  const keepsData = stale.every((name) => `${old.processes[name]?.volumes}` === `${release.processes[name]?.volumes}`);
  const anyway = keepsData ? ` To replace the image anyway, add ${allowOption}.` : '';
  const text = `r${promotedFrom.number} of ${promotedFrom.app} was built for another image of ${stale.join(', ')} than the one in ${app}. Deploy the stage again with the version of ${app}, and promote that release.${anyway}`;
  return findings('error', 'database-image', unsent(text));
}

/** An imported URL would make the new app migrate the old database, so the first such release needs consent. */
export function hiddenDatabaseUrls({ session: { app }, release, old }: Candidate): Findings {
  const before = old ? hiddenUrlTexts(app, old) : [];
  return hiddenUrlTexts(app, release).flatMap((text) =>
    findings(before.includes(text) ? 'warning' : 'doubt', 'database-url-hidden', text),
  );
}

function hiddenUrlTexts(app: string, { processes, jobs, secrets }: Candidate['release']): readonly string[] {
  const references = Object.values({ ...processes, ...jobs })
    .flatMap((each) => ('database' in each ? [] : Object.entries(each.references ?? {})))
    .filter(([variable]) => Object.hasOwn(secrets, variable));
  const texts = Object.entries(processes).flatMap(([name, { database }]) =>
    references
      .filter(([variable, used]) => variable !== database?.password && used.includes(database?.password ?? ''))
      .map(
        ([variable]) =>
          `The secret ${variable} replaces the URL of ${name}. To use ${name}, run:  stellwerk secrets remove ${app} ${variable}`,
      ),
  );
  return [...new Set(texts)];
}

export function ambiguousLogins({ build }: Candidate): Findings {
  return findings('warning', 'database-login', build && loginWarnings(build.project));
}

export function exceededLimits({ view, old, release }: Candidate): Findings {
  return findings('refusal', 'database-limit', limitRefusals(old, release, view?.processes ?? []));
}
