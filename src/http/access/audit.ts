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
  /** The program that was run in a container, with its arguments, or the button of an action. */
  readonly command?: string;
}

/** Other fields are left out, because a scheduler of the user may take confidential values. */
const buttonFields = ['role', 'action', 'release', 'to', 'process', 'instances', 'host', 'volume', 'volumes'];

/** Describes the body of an action: `role=shop action=rollback to=7`. */
export function buttonOf(body: unknown): Pick<AuditEntry, 'command'> {
  const { button } = (body ?? {}) as { readonly button?: Readonly<Record<string, unknown>> };
  const words = buttonFields.flatMap((name) => {
    const value = button?.[name];
    return value === undefined || typeof value === 'object' ? [] : [`${name}=${value}`];
  });
  return words.length === 0 ? {} : { command: words.join(' ') };
}

export type Audit = (entry: AuditEntry) => void;
