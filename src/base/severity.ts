/** critical: no scheduling, or a node is gone. error: something does not work. warning: it works, but not for long. */
export const severities = ['critical', 'error', 'warning'] as const;
export type Severity = (typeof severities)[number];

/** Sorts the most serious first. */
export function bySeverity(a: { readonly severity: Severity }, b: { readonly severity: Severity }): number {
  return severities.indexOf(a.severity) - severities.indexOf(b.severity);
}
