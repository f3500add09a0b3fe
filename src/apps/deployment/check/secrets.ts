import type { SecretsView } from '../../model/api.ts';
import type { Release } from '../../model/release.ts';
import { formerSecrets } from '../../model/secret-release.ts';
import { secretWarning, variableWarnings } from '../../project/unused-variables.ts';
import type { Candidate } from '../candidate.ts';
import { fetchedOrNull } from '../cluster/requests.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

/** A release of the cluster has the secrets of its time. A failed request here is no error. */
export async function outdatedSecrets({
  session: { app, cluster },
  view,
  kept: number,
  changedSecrets,
}: Pick<Candidate, 'session' | 'view' | 'kept' | 'changedSecrets'>): Promise<Findings> {
  const kept = view?.releases.find((each) => each.number === (number ?? view.release));
  if (kept === undefined) return [];
  const [release, known] = await Promise.all([
    fetchedOrNull<Release>(cluster, `/v1/apps/${app}/releases/${kept.number}`),
    fetchedOrNull<SecretsView>(cluster, `/v1/apps/${app}/secrets`),
  ]);
  if (release === null || known === null) return [];
  const texts = formerSecrets(kept, release, known)
    .filter(({ name }) => !changedSecrets?.includes(name))
    .map(({ name, isRemoved }) =>
      isRemoved
        ? `r${kept.number} has the secret ${name}, which was removed. To take it from the serving release:  stellwerk secrets remove ${app} ${name}`
        : `r${kept.number} has a former value of the secret ${name}. The next deployment from the project gets the present one. To keep this code, set it again:  stellwerk secrets set ${app} ${name}`,
    );
  return findings('warning', 'secret-outdated', texts);
}

/** Only a plan is built without them. */
export function missingSecrets({ build }: Candidate): Findings {
  return findings('refusal', 'secret-missing', build?.refusal);
}

export function ineffectiveVariables({ release, build, changedSecrets = [] }: Candidate): Findings {
  const set = changedSecrets.filter((name) => Object.hasOwn(release.secrets, name));
  const texts = build ? variableWarnings(build.project, release) : secretWarning(set, release);
  return findings('warning', 'variable-ineffective', texts);
}
