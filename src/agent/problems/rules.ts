import type { AppsState } from '../../apps/model/state.ts';
import { expand } from '../../cantal/alerts/rule.ts';
import type { RuleResult } from '../../cantal/alerts/runner.ts';
import { formatProblem } from '../../config/problem.ts';
import { storedNameOf } from '../alerts/api.ts';
import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** Allows for a restart of the receiver, during which notifications wait. */
const patienceMs = 15_000;

/** Alert rules that match, and faults of the alerting itself. */
export function alertFindings({ alerts, apps }: Pick<NodeFacts, 'alerts' | 'apps'>): readonly Finding[] {
  return [
    ...alerts.results.flatMap((result) => ruleFindings(result, apps?.held ?? null)),
    ...alerts.mistakes.map(
      (mistake): Finding => ({
        kind: 'alert-config-error',
        severity: 'error',
        subject: `${mistake.file} ${mistake.key}`,
        message: formatProblem(mistake),
        file: mistake.file,
        advice: 'Correct the file, then reload the agent (SIGHUP).',
      }),
    ),
    ...[...alerts.failures].map(([file, error]) => receiverFinding(file, error)),
  ];
}

function receiverFinding(file: string, error: string): Finding {
  const name = storedNameOf(file);
  return {
    kind: 'alert-receiver-failing',
    severity: 'error',
    subject: file,
    message: `The receiver ${name ?? `in ${file}`} does not accept alerts: ${error}`,
    file: name === null ? file : null,
    afterMs: patienceMs,
    advice: `Check the receiver${name === null ? ' and its file' : `: stellwerk notify test ${name}`}. The agent tries again by itself.`,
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
  const advice = 'Correct its expression, then reload the agent (SIGHUP).';
  return [...findings, { kind: 'alert-config-error', severity: 'error', subject: name, message, file, advice }];
}

/** Any program can export a label of this name. */
function deployedApp(name: string | undefined, state: AppsState | null): string | null {
  return name !== undefined && Object.hasOwn(state?.apps ?? {}, name) ? name : null;
}
