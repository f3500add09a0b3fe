// The argument of `deploy` names an app, so a word that was meant otherwise would create one.
import { production } from '../../../apps/model/stages.ts';
import type { DeployRequest } from '../../../apps/project/deploy-request.ts';
import { anyStage, matchingKeys } from '../../../apps/project/stages/select.ts';
import { canAsk, confirm } from '../../../terminal/ask.ts';
import { isUsualVerb } from '../../program/former.ts';
import { appView } from '../requests.ts';
import type { OpenedProject } from './open-project.ts';

/** What the user may have meant instead of a new app with this name. `stages` are the keys of the manifest. */
export function nameDoubt(name: string, stages: readonly string[]): string | null {
  const start = `"${name}" is taken as the name of a new app.`;
  if (name === production) return `${start} For production, run: stellwerk deploy`;
  if (matchingKeys(stages, name).some((key) => key !== anyStage))
    return `${start} For the stage of this project, run: stellwerk deploy --stage ${name}`;
  return isUsualVerb(name) ? `${start} "stellwerk deploy" has no verbs; see: stellwerk --help` : null;
}

/** Scripts cannot answer, so they continue. */
export async function confirmName(
  { session, project }: OpenedProject,
  { app, isPlan, yes }: DeployRequest,
): Promise<void> {
  if (app === undefined || app === project.name) return;
  const doubt = nameDoubt(app, [...(project.manifest.keys.stages?.keys() ?? [])]);
  if (doubt === null || (await appView(session.cluster, app, '')) !== null) return;
  session.report.warn(doubt);
  if (!isPlan && !yes && canAsk()) await confirm(`Create the app ${app}?`);
}
