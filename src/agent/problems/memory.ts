import type { Finding, Problem } from './problem.ts';

/** When a finding was there. */
interface Seen {
  /** Kept if it comes and goes. */
  readonly firstMs: number;
  /** Start of the present time without a longer break. */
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
/** Longer than the interval of the checks: a check that does not find it ends a spell. */
const breakMs = 9_000;

/** Adds what only time shows: since when, and whether it has lasted for long enough to be a problem. */
export function remember(
  memory: Memory,
  findings: readonly Finding[],
  { hostname, nowMs }: { readonly hostname: string; readonly nowMs: number },
): { readonly memory: Memory; readonly problems: readonly Problem[]; readonly observations: readonly Observation[] } {
  const next = new Map([...memory].filter(([, { lastMs }]) => nowMs - lastMs < forgottenMs));
  const observations = findings.map((finding): Observation => {
    const host = finding.host === undefined ? hostname : finding.host;
    const key = [finding.kind, host, finding.subject].join('\0');
    const before = next.get(key);
    const sinceMs = Math.min(finding.sinceMs ?? nowMs, nowMs);
    const goesOn = before !== undefined && nowMs - before.lastMs < breakMs;
    const seen = {
      firstMs: Math.min(before?.firstMs ?? sinceMs, sinceMs),
      spellMs: goesOn ? Math.min(before.spellMs, sinceMs) : sinceMs,
      lastMs: nowMs,
    };
    next.set(key, seen);
    return {
      key,
      labels: finding.labels ?? {},
      isDue: nowMs - seen.spellMs >= (finding.afterMs ?? 0),
      problem: {
        kind: finding.kind,
        severity: finding.severity,
        message: finding.message,
        host,
        sandbox: finding.sandbox ?? null,
        instance: finding.instance ?? null,
        role: finding.role ?? null,
        file: finding.file ?? null,
        since: seen.firstMs,
        output: finding.output ?? [],
        advice: finding.advice,
      },
    };
  });
  const problems = observations.filter(({ isDue }) => isDue).map(({ problem }) => problem);
  return { memory: next, problems, observations };
}
