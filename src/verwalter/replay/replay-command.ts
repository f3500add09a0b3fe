import { parseDuration } from '../../config/duration.ts';
import { openRecordings } from '../recording/recordings.ts';
import { countMoves } from '../schedule/diff.ts';
import { countsText, movesSummary, moveTable } from '../schedule/move-table.ts';
import type { Library } from '../scheduler/library.ts';
import { readSources, readTree, type SchedulerSources } from '../scheduler/sources.ts';
import type { ReplayedRound } from './messages.ts';
import { replay } from './replay.ts';
import { type ReplaySummary, type Stretch, stretches } from './stretches.ts';

export interface ReplayCommandOptions {
  readonly library: Library;
  readonly scheduler?: string;
  readonly diff: boolean;
  readonly verify: boolean;
  readonly chain: boolean;
  readonly json: boolean;
  readonly from?: string;
  readonly to?: string;
}

export interface Terminal {
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
  /** Overwrites the previous progress line. Null disables progress output. */
  readonly progress: ((text: string) => void) | null;
}

/** Use --json to get longer lists. */
const maxLines = 100;
const maxFailures = 20;

/** `stellwerk verwalter replay`; returns the exit code. */
export async function replayCommand(
  paths: readonly string[],
  options: ReplayCommandOptions,
  { print, complain, progress }: Terminal,
  processUrl?: URL,
): Promise<number> {
  let sources: SchedulerSources | null = null;
  try {
    sources = options.scheduler === undefined ? null : readScheduler(options.scheduler, options.library);
  } catch (error) {
    complain(`${(error as Error).message}\n`);
    return 2;
  }
  const recordings = openRecordings(paths);
  for (const problem of recordings.problems) complain(`${problem}\n`);
  const heads = [...recordings.segments.flatMap(({ frames }) => frames.map(({ head }) => head)), ...recordings.inputs];
  if (heads.length === 0) {
    complain(`${paths.join(', ')}: no recorded round\n`);
    return 2;
  }
  const newest = Math.max(...lastFew(heads.map(({ timestamp }) => timestamp)));
  const fromMs = timeOf(options.from, newest, Number.NEGATIVE_INFINITY);
  const toMs = timeOf(options.to, newest, Number.POSITIVE_INFINITY);
  if (fromMs === null || toMs === null) {
    const text = fromMs === null ? options.from : options.to;
    complain(`${text}: expected 2027-01-15T08:00:00Z, milliseconds since 1970, or 2h for that long before the end\n`);
    return 2;
  }
  const all = heads.filter(({ timestamp }) => timestamp >= fromMs && timestamp <= toMs).length;
  const collected = stretches(sources === null);
  const found: Stretch[] = [];
  let unreadable = recordings.problems.length;
  let done = 0;
  const started = performance.now();
  const show = (stretch: Stretch | null): void => {
    if (stretch === null) return;
    if (options.json) found.push(stretch);
    else if (options.diff) print(stretchText(stretch));
  };
  await replay(
    {
      recordings,
      library: options.library,
      settings: { sources: sources?.files ?? null, chain: options.chain, diff: options.diff || options.json },
      fromMs,
      toMs,
      ...(processUrl === undefined ? {} : { processUrl }),
    },
    {
      round(round) {
        done++;
        if (progress !== null && (done % 50 === 0 || done === all)) {
          const perSecond = (done / (performance.now() - started)) * 1000;
          const left = Math.ceil((all - done) / perSecond);
          progress(`${done} of ${all} rounds, ${perSecond.toFixed(0)} a second, ${left} s to go`);
        }
        show(collected.add(round));
      },
      problem(text) {
        unreadable++;
        complain(`${text}; the rounds after it in its file are not replayed\n`);
      },
    },
  );
  show(collected.end());
  progress?.('');
  const summary = collected.summary();
  print(options.json ? jsonText(found, summary) : summaryText(summary, options));
  const broken = summary.failed.length > 0 || unreadable > 0;
  return broken || (options.verify && summary.different.length > 0) ? 1 : 0;
}

/** A whole configuration folder, or the folder of a main.lua. */
function readScheduler(dir: string, library: Library): SchedulerSources {
  try {
    return readTree(dir, library);
  } catch (error) {
    try {
      return readSources(dir, library);
    } catch {
      throw error;
    }
  }
}

/** Math.max cannot take tens of thousands of arguments. */
function lastFew(times: readonly number[]): readonly number[] {
  return times.slice(-1000);
}

function timeOf(text: string | undefined, newestMs: number, otherwise: number): number | null {
  if (text === undefined) return otherwise;
  if (/^\d{10,}$/.test(text)) return Number(text);
  const duration = parseDuration(text);
  if ('ms' in duration) return newestMs - duration.ms;
  const ms = Date.parse(text);
  return Number.isNaN(ms) ? null : ms;
}

export function timeText(ms: number): string {
  return new Date(ms)
    .toISOString()
    .replace('T', ' ')
    .replace(/\.000Z$/, 'Z');
}

function stretchText({ from, to, rounds, moves }: Stretch): string {
  const span =
    rounds === 1
      ? `round ${from.id}, ${timeText(from.timestamp)}`
      : `rounds ${from.id} to ${to.id}, ${timeText(from.timestamp)} to ${timeText(to.timestamp)} (${rounds})`;
  const more = moves.length > maxLines ? `  … and ${moves.length - maxLines} more; --json lists all\n` : '';
  return `${span}: ${movesSummary(moves)}\n${moveTable(moves.slice(0, maxLines), '  ')}${more}`;
}

function listed(items: readonly string[]): string {
  const more = items.length > maxFailures ? [`… and ${items.length - maxFailures} more; --json lists all`] : [];
  return [...items.slice(0, maxFailures), ...more].map((line) => `  ${line}\n`).join('');
}

function summaryText(summary: ReplaySummary, options: ReplayCommandOptions): string {
  const { rounds, failed, different, differing, moves } = summary;
  const place = ({ id, timestamp }: Pick<ReplayedRound, 'id' | 'timestamp'>): string =>
    `round ${id} (${timeText(timestamp)})`;
  let text = '';
  if (failed.length > 0)
    text += `failed in ${failed.length} round(s):\n${listed(failed.map((each) => `${place(each)}: ${each.error}`))}`;
  if (options.verify && different.length > 0)
    text += `not as recorded in ${different.length} round(s):\n${listed(different.map((each) => `${place(each)}: another ${each.what}${each.error === null ? '' : `: ${each.error}`}`))}`;
  text += `${rounds} rounds replayed: ${failed.length} failed, ${differing} with another schedule`;
  if (options.diff && differing > 0) text += ` (${countsText(moves)}, each way counted once)`;
  if (options.verify && different.length === 0) text += ', all byte for byte as recorded';
  return `${text}\n`;
}

function jsonText(found: readonly Stretch[], { rounds, failed, different, differing }: ReplaySummary): string {
  return `${JSON.stringify(
    {
      rounds,
      failed,
      different,
      changed_rounds: differing,
      stretches: found.map(({ from, to, rounds: length, moves }) => ({
        from: from.id,
        to: to.id,
        rounds: length,
        ...countMoves(moves),
        moves,
      })),
    },
    null,
    2,
  )}\n`;
}
