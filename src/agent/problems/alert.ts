import { createHash } from 'node:crypto';
import { redactCredentials } from '../../base/credentials.ts';
import { appGroupOf, groupByCause, symptomLines } from './causes.ts';
import type { Problem } from './model/problem.ts';

/** A problem as receivers get it. In a stored one, `app`, `page` and `output` may be unknown. */
export interface Alert
  extends Pick<Problem, 'kind' | 'severity' | 'host' | 'message' | 'advice' | 'since' | 'lostHosts' | 'from'>,
    Partial<Pick<Problem, 'app' | 'page' | 'output'>> {
  /** A line for each problem that it explains. */
  readonly symptoms?: readonly string[];
  /** The same on all nodes and after restarts. */
  readonly id: string;
  /** Machine id of the only node that can see it; null: each node can. */
  readonly origin: string | null;
  /** Labels of the series that matched a rule. */
  readonly labels: Readonly<Record<string, string>>;
}

export function shortId(...parts: readonly unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 16);
}

/** Applications choose labels, and agents exchange alerts in messages of a limited size. */
const max = { text: 500, labels: 12, label: 120, lines: 10, line: 200 } as const;
export const longestLine = max.line;

/** `key` identifies the problem. Another severity makes another alert, so that receivers learn of it. */
export function alertOf(key: string, problem: Problem, labels: Alert['labels'], origin: string | null): Alert {
  const { kind, severity, host, since, app, page, output, lostHosts, from } = problem;
  const pairs = Object.entries(labels).filter(([name]) => name !== '__name__');
  // The end of the former alert would report a host as back while it is still gone.
  const grade = kind === 'node-gone' ? 'critical' : severity;
  return {
    // Only the leader sees these problems of apps. They stay the same under the next one.
    id: shortId(key, grade, app !== null && host === null ? null : origin),
    origin,
    kind,
    severity,
    host,
    since,
    app,
    page,
    output: output.slice(-max.lines).map((line) => redactCredentials(line).slice(0, max.line)),
    ...(lostHosts !== undefined && { lostHosts }),
    ...(from !== undefined && { from }),
    message: problem.message.slice(0, max.text),
    advice: problem.advice.slice(0, max.text),
    labels: Object.fromEntries(
      pairs.slice(0, max.labels).map((pair) => pair.map((text) => redactCredentials(text).slice(0, max.label))),
    ),
  };
}

/** The id under which receivers know it. For a failing app, it stays while its symptoms and hosts change. */
export function groupIdOf(alert: Alert): string {
  const group = appGroupOf(alert);
  return group === null ? alert.id : shortId('app', group);
}

/** One alert for each cause. That of an app has no origin, because it must not stay open when one host is lost. */
export function groupedAlerts(alerts: readonly Alert[]): readonly Alert[] {
  return groupByCause(alerts).map(({ cause, symptoms }) => ({
    ...cause,
    ...(cause.app && { id: groupIdOf(cause), origin: null }),
    ...(symptoms.length > 0 && { symptoms: symptomLines(cause, symptoms).slice(0, max.lines) }),
  }));
}
