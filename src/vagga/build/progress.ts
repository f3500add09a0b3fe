import { shortened } from '../../base/shortened.ts';

/** Where the builder writes its events. */
export const eventsFd = 3;

/** A progress event of the builder, sent as one line of JSON. */
export type BuildEvent =
  | { readonly kind: 'step'; readonly number: number; readonly of: number; readonly title: string }
  /** `total` is null if the server sends no length. */
  | { readonly kind: 'download'; readonly url: string; readonly bytes: number; readonly total: number | null }
  /** `done` is the number of distribution packages installed so far. */
  | { readonly kind: 'packages'; readonly done: number; readonly total: number };

type Amount = Extract<BuildEvent, { kind: 'download' | 'packages' }>;

/** The displayed state of a running build. Times are milliseconds on a common clock. */
export interface RunningBuild {
  readonly name: string;
  readonly step: Extract<BuildEvent, { kind: 'step' }> | null;
  /** The progress of the step, if it reports any. */
  readonly amount: Amount | null;
  readonly sinceMs: number;
  /** When progress was last printed, for output without a terminal. */
  readonly toldMs: number;
}

/** The interval between progress lines of a step. A log only needs to show that the step advanced. */
const tellEveryMs = 5_000;

export function begun(name: string, nowMs: number): RunningBuild {
  return {
    name,
    step: null,
    amount: null,
    sinceMs: nowMs,
    toldMs: nowMs,
  };
}

/** Applies an event. Also returns the line for output without a terminal, or null if no line is due. */
export function afterEvent(
  build: RunningBuild,
  event: BuildEvent,
  nowMs: number,
): { readonly build: RunningBuild; readonly line: string | null } {
  switch (event.kind) {
    case 'step':
      return {
        build: { ...build, step: event, amount: null, sinceMs: nowMs, toldMs: nowMs },
        line: `[${build.name} ${event.number}/${event.of}] ${event.title}`,
      };
    case 'download':
    case 'packages': {
      const due = nowMs - build.toldMs >= tellEveryMs;
      return {
        build: { ...build, amount: event, toldMs: due ? nowMs : build.toldMs },
        line: due ? `[${build.name}] ${event.kind === 'download' ? `${event.url}: ` : ''}${textOf(event)}` : null,
      };
    }
    default:
      return event satisfies never;
  }
}

/** The line that a terminal shows for the duration of the build. */
export function statusLine({ name, step, amount, sinceMs }: RunningBuild, nowMs: number, columns: number): string {
  const place = step === null ? 'begins' : `${step.number}/${step.of} ${step.title}`;
  const seconds = `${Math.round((nowMs - sinceMs) / 1000)} s`;
  const end = amount === null ? seconds : `${textOf(amount)}, ${seconds}`;
  const room = Math.max(columns - end.length - 2, 10);
  const start = `${name} ${place}`;
  return `${shortened(start, room)}  ${end}`;
}

function textOf(amount: Amount): string {
  if (amount.kind === 'packages') return `${amount.done} of ${amount.total} packages installed`;
  const { bytes, total } = amount;
  if (total === null || total === 0) return megabytes(bytes);
  return `${Math.floor((100 * bytes) / total)} % of ${megabytes(total)}`;
}

function megabytes(bytes: number): string {
  return `${(bytes / 1e6).toFixed(1)} MB`;
}
