import { formatProblem } from '../../config/problem.ts';

/** Status that only the tree can report and /proc lacks, formatted for display. */
export interface Told {
  readonly version: string;
  readonly containers: readonly ToldContainer[];
  /** Config problems, one line each. */
  readonly problems: readonly string[];
}

export interface ToldContainer {
  readonly name: string;
  readonly sandbox: string;
  readonly process: string;
  readonly instance: number;
  readonly phase: string;
  readonly image: string;
  readonly restarts: number;
  readonly adopted: boolean;
  readonly oomKills: number;
  /** The container runs with its last valid definition. */
  readonly configRefused: boolean;
  readonly nextStartAtMs: number | null;
  /** The container that still has one of its volumes. */
  readonly waitsFor?: string;
  /** It waits for the agent after a boot. */
  readonly unconfirmed?: true;
  /** How the previous run ended. Null during the first run. */
  readonly lastEnd: string | null;
}

type Fields = Readonly<Record<string, unknown>>;

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}
function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
function numberOf(value: unknown): number | null {
  return typeof value === 'number' && Number.isFinite(value) ? value : null;
}

/**
 * Parses the response to GET /v1/status. It may come from another version of the tree, or from any program that a user
 * runs on the socket, so unrecognised parts are dropped. Returns null if it is not a status.
 */
export function parseTold(value: unknown): Told | null {
  if (!isFields(value) || !Array.isArray(value.containers)) return null;
  const problems = Array.isArray(value.problems) ? value.problems.filter(isFields) : [];
  return {
    version: textOf(value.version),
    containers: value.containers.flatMap((each: unknown) => (isFields(each) ? (containerOf(each) ?? []) : [])),
    problems: problems.map(({ file, line, column, key, message }) =>
      formatProblem({
        file: textOf(file),
        line: numberOf(line) ?? 0,
        column: numberOf(column) ?? 0,
        key: textOf(key),
        message: textOf(message),
      }),
    ),
  };
}

function containerOf(fields: Fields): ToldContainer | null {
  const [, sandbox, process, instance] = /^([\w@-]+)\/([\w-]+)\.(\d{1,15})$/.exec(textOf(fields.name)) ?? [];
  if (sandbox === undefined || process === undefined || instance === undefined) return null;
  return {
    name: textOf(fields.name),
    sandbox,
    process,
    instance: Number(instance),
    phase: textOf(fields.phase),
    image: textOf(fields.image),
    restarts: numberOf(fields.restarts) ?? 0,
    adopted: fields.adopted === true,
    oomKills: numberOf(fields.oomKills) ?? 0,
    configRefused: fields.configRefused === true,
    nextStartAtMs: numberOf(fields.nextStartAtMs),
    ...(fields.unconfirmed === true ? { unconfirmed: true } : {}),
    ...(typeof fields.waitsFor === 'string' ? { waitsFor: fields.waitsFor } : {}),
    lastEnd: isFields(fields.lastEnd) ? describeEnd(fields.lastEnd) : null,
  };
}

function describeEnd({ exitCode, signal, failure, oomKilled }: Fields): string {
  if (isFields(failure)) return textOf(failure.message);
  if (oomKilled === true) return 'out of memory, killed by the kernel';
  if (numberOf(signal) !== null) return `signal ${numberOf(signal)}`;
  return numberOf(exitCode) === null ? 'killed with its knot' : `exit code ${numberOf(exitCode)}`;
}
