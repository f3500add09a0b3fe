import { appOfSandbox } from '../../apps/model/names.ts';
import { redactCredentials } from '../../base/credentials.ts';
import { declarationOf, type ProblemKind } from './kinds/all.ts';
import type { Finding, Problem } from './model/problem.ts';
import { pageOf } from './pages.ts';

/** The times at which a finding was observed. */
interface Seen {
  /** Does not change if a problem disappears and returns. */
  readonly firstMs: number;
  /** It has lasted long enough to be a problem. */
  readonly wasDue: boolean;
  /** Start of the current uninterrupted period. */
  readonly spellMs: number;
  readonly lastMs: number;
}

export type Memory = ReadonlyMap<string, Seen>;

/** A finding that is a problem, or becomes one if it lasts. */
export interface Observation {
  readonly key: string;
  readonly problem: Problem;
  readonly labels: Readonly<Record<string, string>>;
  readonly isDue: boolean;
}

/** A fault that returns within this time is the same one. */
const forgottenMs = 600_000;
/** A gap of this length ends a period. It exceeds the interval of the checks. */
const breakMs = 9_000;

function keyOf(kind: string, host: string | null, subject?: string): string {
  return [kind, host, subject].join('\0');
}

/** The finding of this kind has certainly ended on these hosts, so its return is another problem. */
export function forget(memory: Memory, kind: ProblemKind, hosts: Iterable<string>): Memory {
  const ended = new Set([...hosts].map((host) => keyOf(kind, host)));
  return new Map([...memory].filter(([key]) => !ended.has(key)));
}

/** Adds to each finding when it began, and whether it has lasted long enough to be a problem. */
export function remember(
  memory: Memory,
  findings: readonly Finding[],
  { hostname, nowMs }: { readonly hostname: string; readonly nowMs: number },
): { readonly memory: Memory; readonly problems: readonly Problem[]; readonly observations: readonly Observation[] } {
  const next = new Map([...memory].filter(([, { lastMs }]) => nowMs - lastMs < forgottenMs));
  const observations = findings.map((finding): Observation => {
    const host = finding.host === undefined ? hostname : finding.host;
    const key = keyOf(finding.kind, host, finding.subject);
    const known = next.get(key);
    const hasBegunAgain = declarationOf(finding.kind)?.isOutage && (finding.sinceMs ?? 0) > (known?.lastMs ?? 0);
    const before = hasBegunAgain ? undefined : known;
    const sinceMs = Math.min(finding.sinceMs ?? nowMs, nowMs);
    const goesOn = before !== undefined && nowMs - before.lastMs < breakMs;
    const spellMs = goesOn ? Math.min(before.spellMs, sinceMs) : sinceMs;
    const isDue = nowMs - spellMs >= (finding.afterMs ?? 0);
    const firstMs = before?.wasDue ? Math.min(before.firstMs, sinceMs) : spellMs;
    next.set(key, { firstMs, wasDue: isDue || before?.wasDue === true, spellMs, lastMs: nowMs });
    const app = finding.app ?? appOfSandbox(finding.sandbox ?? '');
    return {
      key,
      labels: finding.labels ?? {},
      isDue,
      problem: {
        kind: finding.kind,
        severity: finding.severity,
        message: redactCredentials(finding.message),
        host,
        sandbox: finding.sandbox ?? null,
        instance: finding.instance ?? null,
        role: finding.role ?? null,
        file: finding.file ?? null,
        app,
        page: pageOf({ ...finding, host, app }),
        since: firstMs,
        ...(spellMs > firstMs && { returnedAt: spellMs }),
        output: finding.output ?? [],
        advice: finding.advice,
        ...(finding.remedies && { remedies: finding.remedies }),
        ...(app !== null && host === null && finding.subject !== undefined && { subject: finding.subject }),
        ...(finding.nextStartAt !== undefined && { nextStartAt: finding.nextStartAt }),
        ...(finding.lostHosts?.length ? { lostHosts: finding.lostHosts } : {}),
        ...(finding.from !== undefined && { from: finding.from }),
        symptoms: [],
      },
    };
  });
  const problems = observations.filter(({ isDue }) => isDue).map(({ problem }) => problem);
  return { memory: next, problems, observations };
}
