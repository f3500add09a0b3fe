/** One line of `stellwerk doctor`. Scripts read `feature`, `available` and `detail`. */
export interface Finding {
  readonly feature: string;
  readonly available: boolean;
  /** What it is used for; if it is missing, the reason and the consequences. */
  readonly detail: string;
  /** How to solve the problem. */
  readonly fix?: string;
  /** The product cannot run without it: exit code 1. */
  readonly required?: true;
}
