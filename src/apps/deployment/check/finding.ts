export interface Finding {
  /** Stable, for programs. */
  readonly code: string;
  /**
   * A `doubt` is a warning that needs the user's consent. A `refusal` stops a deployment, and a plan shows it. An `error`
   * also stops a plan and the later checks, whose advice would mislead.
   */
  readonly severity: 'note' | 'warning' | 'doubt' | 'refusal' | 'error';
  readonly text: string;
  /** For a doubt, in place of the usual one. */
  readonly question?: string;
  /** The doubt also applies if the release already serves. */
  readonly isBeyondRelease?: boolean;
  /** The class of an error decides the exit code. */
  readonly thrownAs?: new (
    message: string,
    options: ErrorOptions,
  ) => Error;
}

export type Findings = readonly Finding[];

/** One finding for each text. */
export function findings(
  severity: Finding['severity'],
  code: string,
  texts: string | readonly string[] | null | undefined,
  more: Omit<Finding, 'severity' | 'code' | 'text'> = {},
): Findings {
  return [texts ?? []].flat().map((text) => ({ code, severity, text, ...more }));
}
