// Checks of what the user has asked for. They need no release.

import { isUsualVerb } from '../../../base/usual-verbs.ts';
import { UsageError } from '../../../client/exits.ts';
import { refusalFor } from '../../../http/access/rights.ts';
import { notIdleText } from '../../model/progress.ts';
import { production, stageOf } from '../../model/stages.ts';
import { anyStage, matchingKeys } from '../../project/stages/select.ts';
import type { Intent } from '../candidate.ts';
import { appNamed, appsView, ownRights } from '../cluster/requests.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

/** What the user may have meant instead of a new app with this name. `stages` are the keys of the manifest. */
export function nameDoubt(name: string, stages: readonly string[]): string | null {
  const start = `"${name}" is taken as the name of a new app.`;
  if (name === production) return `${start} For production, run: stellwerk deploy`;
  if (matchingKeys(stages, name).some((key) => key !== anyStage))
    return `${start} For the stage of this project, run: stellwerk deploy --stage ${name}`;
  return isUsualVerb(name) ? `${start} "stellwerk deploy" has no verbs; see: stellwerk --help` : null;
}

/** The argument of `deploy` names an app, so a word that was meant otherwise would create one. */
export function mistakenName({ session: { app }, view, named }: Intent): Findings {
  if (view !== null || named === undefined || app === named.name) return [];
  const text = nameDoubt(app, [...(named.manifest.keys.stages?.keys() ?? [])]);
  return findings('doubt', 'name-mistaken', text, { question: `Create the app ${app}?` });
}

export function unfitStage({ session: { app, options }, view }: Intent): Findings {
  if (stageOf(app) === null) return [];
  if (typeof options.expires !== 'number' || view === null || view.removing || view.expiresAt !== undefined) return [];
  const text = `${app} was deployed without --expires, so it and its data stay. To replace it with a stage that expires, first run: stellwerk apps remove ${app} --volumes`;
  return findings('error', 'stage-permanent', text);
}

export async function unfitDataSource({ session: { app, cluster, options } }: Intent): Promise<Findings> {
  const source = options.dataFrom;
  if (source === undefined) return [];
  if (source === app)
    return findings('error', 'data-source', '--data-from names the stage itself', { thrownAs: UsageError });
  appNamed(await appsView(cluster, source), source);
  const lack = refusalFor({ ...(await ownRights(cluster)), role: 'act' }, source);
  return findings('error', 'data-source', lack && `--data-from needs the right to act on ${source}, but ${lack}`);
}

/** The scheduler refuses it too, but only after its databases and passwords have gone ahead in releases of their own. */
export function distrustedRelease({ session: { app }, view, kept }: Intent): Findings {
  if (!view?.releases.find(({ number }) => number === kept)?.distrusted) return [];
  const text = `r${kept} of ${app} depends on a key that was stolen. Deploy the project again.`;
  return findings('refusal', 'release-distrusted', text);
}

export function busyApp({ view }: Intent): Findings {
  return findings('error', view?.lock ? 'locked' : 'app-busy', view && notIdleText(view));
}
