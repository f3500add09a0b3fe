import * as v from 'valibot';
import { appOfSandbox } from '../../../apps/model/names.ts';
import { redactCredentials } from '../../../base/credentials.ts';
import { orNull, validItems } from '../../../base/lenient.ts';
import { tryParse } from '../../../base/schema.ts';
import { bySeverity, type Severity, severities } from '../../../base/severity.ts';
import { type Remedy, remedySchema } from './remedy.ts';

/** Something in the cluster that needs attention, as GET /v1/problems shows it. */
export interface Problem {
  /** Stable, for programs: docs/reference/problems.md lists all, except for the names of alert rules. */
  readonly kind: string;
  readonly severity: Severity;
  /** What is wrong, in one sentence. */
  readonly message: string;
  /** Null, as in the following fields: the problem concerns the whole cluster, or the field does not apply. */
  readonly host: string | null;
  readonly sandbox: string | null;
  /** `SANDBOX/PROCESS.N` */
  readonly instance: string | null;
  readonly role: string | null;
  readonly file: string | null;
  readonly app: string | null;
  /** The page of the web UI that shows the cause, as a path with its query: `/app?name=shop`. */
  readonly page: string | null;
  /** Milliseconds since the epoch. */
  readonly since: number;
  /** When it last came back. A problem that returns within 10 minutes is the same one, and keeps `since`. */
  readonly returnedAt?: number;
  /** The last lines that the failing program printed. */
  readonly output: readonly string[];
  /** What to do. */
  readonly advice: string;
  /** What the API can do about it. Absent: nothing. */
  readonly remedies?: readonly Remedy[];
  /** Tells apart the problems of one kind that an app has as a whole, such as those of two jobs. */
  readonly subject?: string;
  /** When an instance that keeps failing starts again. Absent: it does not wait. */
  readonly nextStartAt?: number;
  /** For a blocked path to `host`: the host at its other end. */
  readonly from?: string;
  /** The lost hosts that it follows from. */
  readonly lostHosts?: readonly string[];
  /**
   * The problems that this one explains. They are not listed separately, and have no symptoms of their own. Those of a
   * lost host can belong to apps.
   */
  readonly symptoms: readonly Problem[];
  /** Absent: its notifications are not silenced. */
  readonly silencedUntil?: number;
}

/** The result of a check. `declared` provides the fields that follow from the kind. Omitted ones become null or empty. */
export interface Finding
  extends Pick<Problem, 'severity' | 'message' | 'advice' | 'remedies'>,
    Partial<
      Pick<Problem, 'sandbox' | 'instance' | 'role' | 'file' | 'app' | 'output' | 'nextStartAt' | 'lostHosts' | 'from'>
    > {
  /** A declared kind, or the name of the alert rule that declares its severity, delay and advice. */
  readonly kind: string;
  /** Default: the node that runs the check; null: the whole cluster. */
  readonly host?: string | null;
  /** Distinguishes findings of one kind and host, such as by process or receiver. Unlike the message, it is stable. */
  readonly subject?: string;
  /** Labels of the series that matched a rule. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The start time, if known. Default: when it was first found. */
  readonly sinceMs?: number;
  /** It is a problem only if it lasts for longer. */
  readonly afterMs?: number;
}

/** Most serious first, then by kind, oldest first. The order is the same on all nodes. */
export function sortProblems(problems: readonly Problem[]): readonly Problem[] {
  const place = ({ host, sandbox, instance, role, file, message }: Problem): string =>
    [host, sandbox, instance, role, file, message].join(' ');
  return [...problems].sort(
    (a, b) => bySeverity(a, b) || compare(a.kind, b.kind) || a.since - b.since || compare(place(a), place(b)),
  );
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

const texts = v.fallback(v.array(v.string()), []);
const textOrNull = orNull(v.string());

const reported = v.object({
  kind: v.string(),
  severity: v.fallback(v.picklist(severities), 'error'),
  message: v.pipe(
    v.string(),
    v.transform((message) => redactCredentials(message)),
  ),
  host: textOrNull,
  sandbox: textOrNull,
  instance: textOrNull,
  role: textOrNull,
  file: textOrNull,
  app: textOrNull,
  page: orNull(v.custom<string>(isPage)),
  since: v.number(),
  returnedAt: v.exactOptional(v.number()),
  output: texts,
  advice: v.fallback(v.string(), ''),
  remedies: v.exactOptional(validItems(remedySchema)),
  subject: v.exactOptional(v.string()),
  nextStartAt: v.exactOptional(v.number()),
  lostHosts: v.exactOptional(v.array(v.string())),
  from: v.exactOptional(v.string()),
  symptoms: v.optional(v.unknown()),
});

/** Reads the problems in the report of another node, which may run another version. Skips invalid entries. */
export function readProblems(value: unknown): readonly Problem[] {
  return (Array.isArray(value) ? value : [])
    .flatMap((each) => tryParse(reported, each) ?? [])
    .map((each) => ({
      ...each,
      app: each.app ?? appOfSandbox(each.sandbox ?? ''),
      symptoms: readProblems(each.symptoms),
    }));
}

/** A link that is made from it cannot lead to another site. */
export function isPage(value: unknown): value is string {
  return typeof value === 'string' && /^\/(?!\/)[\w/?&=%.+*-]*$/.test(value);
}
