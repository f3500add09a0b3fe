// The argument of `deploy` names an app, so a word that was meant otherwise would create one.

import { isUsualVerb } from '../../../base/usual-verbs.ts';
import { production } from '../../model/stages.ts';
import type { DeployRequest } from '../../project/deploy-request.ts';
import { anyStage, matchingKeys } from '../../project/stages/select.ts';
import { appView } from '../cluster/requests.ts';
import type { OpenedProject } from '../read/open-project.ts';
import { requireConsent } from './questions.ts';

/** What the user may have meant instead of a new app with this name. `stages` are the keys of the manifest. */
export function nameDoubt(name: string, stages: readonly string[]): string | null {
  const start = `"${name}" is taken as the name of a new app.`;
  if (name === production) return `${start} For production, run: stellwerk deploy`;
  if (matchingKeys(stages, name).some((key) => key !== anyStage))
    return `${start} For the stage of this project, run: stellwerk deploy --stage ${name}`;
  return isUsualVerb(name) ? `${start} "stellwerk deploy" has no verbs; see: stellwerk --help` : null;
}

export async function confirmName({ session, project }: OpenedProject, request: DeployRequest): Promise<void> {
  const { app } = request;
  if (app === undefined || app === project.name) return;
  const doubt = nameDoubt(app, [...(project.manifest.keys.stages?.keys() ?? [])]);
  if (doubt === null || (await appView(session.cluster, app, '')) !== null) return;
  session.report.warn(doubt);
  await requireConsent(session.report, request, `Create the app ${app}?`);
}
