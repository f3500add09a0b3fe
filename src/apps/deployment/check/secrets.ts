import { secretWarning, variableWarnings } from '../../project/unused-variables.ts';
import type { Candidate } from '../candidate.ts';
import { secretsOf } from '../session.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

/** What a kept release would bring back or expose, although it gets the present secrets and restrictions. */
export function keptDoubts({ keptPlan }: Candidate): Findings {
  const { to, changes = [], doubts } = keptPlan ?? {};
  const text = `The code of r${to} gets a new release with the present ${changes.join(' and ')}.`;
  return [
    ...findings('note', 'release-derived', changes.length > 0 ? text : null),
    ...findings('doubt', 'release-outdated', doubts),
  ];
}

/** The secrets are read before the build, and the release must not bring back one that was replaced during it. */
export async function replacedSecrets({ session, release, upload }: Candidate): Promise<Findings> {
  if (upload === undefined) return [];
  const [before, now] = [upload.passwords.stored, (await secretsOf(session)).secrets];
  const names = Object.keys({ ...before, ...now }).filter(
    (name) => before[name]?.sealed !== now[name]?.sealed && release.secrets[name] !== now[name]?.sealed,
  );
  const text = `Somebody has changed the secret ${names.join(', ')} during the build. Repeat the command.`;
  return findings('refusal', 'secret-changed', names.length > 0 ? text : null);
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
