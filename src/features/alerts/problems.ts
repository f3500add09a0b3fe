import { declaring } from '../../agent/problems/model/declaration.ts';
import type { Check, NodeFacts } from '../../agent/problems/model/facts.ts';
import type { Finding } from '../../agent/problems/model/problem.ts';
import type { AppsState } from '../../apps/model/state.ts';
import { expand } from '../../cantal/alerts/rule.ts';
import type { RuleResult } from '../../cantal/alerts/runner.ts';
import { formatProblem } from '../../config/problem.ts';
import { storedNameOf } from './model/receiver-names.ts';
import { kinds } from './problems/kinds.ts';

const declared = declaring(kinds);

/** Alert rules that match, and faults of the alerting itself. */
export function alertFindings({ alerts, apps }: Pick<NodeFacts, 'alerts' | 'apps'>): readonly Finding[] {
  return [
    ...alerts.results.flatMap((result) => ruleFindings(result, apps?.held ?? null)),
    ...alerts.mistakes.map(
      (mistake): Finding => ({
        ...declared('alert-config-error', { of: 'file' }),
        subject: `${mistake.file} ${mistake.key}`,
        message: formatProblem(mistake),
        file: mistake.file,
      }),
    ),
    ...[...alerts.failures].map(([file, error]) => receiverFinding(file, error)),
  ];
}

function receiverFinding(file: string, error: string): Finding {
  const name = storedNameOf(file);
  return {
    ...declared('alert-receiver-failing', { storedName: name }),
    subject: file,
    message: `The receiver ${name ?? `in ${file}`} does not accept alerts: ${error}`,
    file: name === null ? file : null,
  };
}

function ruleFindings({ rule, matches, leftOut, error }: RuleResult, state: AppsState | null): readonly Finding[] {
  const { name, severity, file } = rule;
  const more = leftOut === 0 ? '' : ` (${matches.length} of ${matches.length + leftOut} matching series are listed)`;
  const findings = matches.map(
    (match): Finding => ({
      kind: name,
      severity,
      subject: JSON.stringify(match.labels),
      labels: match.labels,
      app: deployedApp(match.labels.app, state),
      message: expand(rule.message, match) + more,
      advice: expand(rule.advice, match),
      file,
      afterMs: rule.forMs,
    }),
  );
  if (error === null) return findings;
  const message = `The alert rule ${name} cannot be evaluated: ${error}`;
  return [...findings, { ...declared('alert-config-error', { of: 'expression' }), subject: name, message, file }];
}

/** Any program can export a label of this name. */
function deployedApp(name: string | undefined, state: AppsState | null): string | null {
  return name !== undefined && Object.hasOwn(state?.apps ?? {}, name) ? name : null;
}

export const checks: readonly Check[] = [alertFindings];
