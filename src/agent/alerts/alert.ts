import { createHash } from 'node:crypto';
import { redactCredentials } from '../../base/credentials.ts';
import type { Problem } from '../problems/problem.ts';

/** A problem as receivers get it. The output of programs is not part of it, because it may contain secrets. */
export interface Alert extends Pick<Problem, 'kind' | 'severity' | 'host' | 'message' | 'advice' | 'since'> {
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
const most = { text: 500, labels: 12, label: 120 } as const;

/** `key` identifies the problem. Another severity makes another alert, so that receivers learn of it. */
export function alertOf(key: string, problem: Problem, labels: Alert['labels'], origin: string | null): Alert {
  const { kind, severity, host, since } = problem;
  const pairs = Object.entries(labels).filter(([name]) => name !== '__name__');
  return {
    id: shortId(key, severity, origin),
    origin,
    kind,
    severity,
    host,
    since,
    message: problem.message.slice(0, most.text),
    advice: problem.advice.slice(0, most.text),
    labels: Object.fromEntries(
      pairs.slice(0, most.labels).map((pair) => pair.map((text) => redactCredentials(text).slice(0, most.label))),
    ),
  };
}

/** For an alert from a file or from another node. Version 0.2.0 has left credentials in its messages. */
export function redactedAlert(alert: Alert): Alert {
  return { ...alert, message: redactCredentials(alert.message) };
}

export function isAlert(value: unknown): value is Alert {
  const { id, kind, severity, message, advice, since } = (value ?? {}) as Partial<Alert>;
  const hasTexts = [id, kind, severity, message, advice].every((each) => typeof each === 'string');
  return hasTexts && typeof since === 'number' && !Number.isNaN(new Date(since).getTime());
}
