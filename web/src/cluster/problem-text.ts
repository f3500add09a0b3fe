import { bySeverity } from '../../../src/base/severity.ts';
import type { Problem } from '../client/api.ts';
import { asText, member } from '../client/json.ts';
import { problemLabels } from './problem-labels.ts';

/** What problems and alerts have in common. */
export type Reported = Pick<Problem, 'kind' | 'severity' | 'message' | 'host' | 'since'> &
  Partial<Pick<Problem, 'app' | 'instance' | 'role' | 'symptoms' | 'returnedAt'>>;

const maxLabelLength = 60;

export function labelOf({ kind, severity, message, symptoms = [] }: Reported): string {
  // On the pages of an app, a lost host is a warning too if the app still serves.
  if (kind === 'node-gone' && severity === 'warning' && !symptoms.some(({ app }) => app)) return 'offline as planned';
  return asText(member(problemLabels, kind)) ?? message.split('\n')[0] ?? '';
}

/** The worst of the problems, for a row of a list. With `app`, a cause outside of that app names its host. */
export function problemLabel(problems: readonly Reported[], app?: string): string {
  // Otherwise a lost host that has only a copy would read as the cause of the outage.
  const crashRank = (each: Reported) =>
    Number(app !== undefined && each.app === app && each.kind === 'instance-failing');
  const [first = '', ...others] = new Set(
    [...problems]
      .sort((a, b) => crashRank(b) - crashRank(a) || bySeverity(a, b))
      .map((problem) => {
        const isOutside = app !== undefined && problem.app !== app && problem.host !== null;
        return isOutside ? `${problem.host}: ${labelOf(problem)}` : labelOf(problem);
      }),
  );
  const text = first.length > maxLabelLength ? `${first.slice(0, maxLabelLength - 1)}…` : first;
  return others.length === 0 ? text : `${text}, and ${others.length} more`;
}

export function toneOf(problems: readonly Reported[]): 'warn' | 'bad' {
  return problems.every(({ severity }) => severity === 'warning') ? 'warn' : 'bad';
}
