/** A request that changed something, or that was refused but would have changed something. */
export interface AuditEntry {
  /** Null: not known, because the request was refused earlier. */
  readonly principal: string | null;
  readonly address: string;
  readonly method: string;
  /** Without the query. */
  readonly path: string;
  readonly status: number;
  /** Why the request was refused or failed. */
  readonly error: string | null;
  /** Id of the action to which the request belongs. */
  readonly action: string | null;
  readonly tookMs: number;
  /** The program that was run in a container, with its arguments. */
  readonly command?: string;
}

export type Audit = (entry: AuditEntry) => void;
