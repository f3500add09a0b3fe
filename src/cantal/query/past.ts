// Answers rules that reach into the archive or have a step, by showing them a table as if it were the history.
import { levels } from '../archive/files.ts';
import type { Selection } from '../archive/reader.ts';
import { isArchived, needsArchive, readTable, type Table } from '../archive/table.ts';
import type { Budget } from './cost.ts';
import { maxSamplesPerQuery, TooMuch } from './extract.ts';
import { fulfils, labelIndex } from './label-index.ts';
import type { Condition, Rule } from './rule.ts';
import type { SeriesSource } from './source.ts';

/** Returns null if the scans in memory answer the rule. */
export function pastSource(rule: Rule, now: SeriesSource, budget: Budget): SeriesSource | null {
  const { condition, extract, step = 0 } = rule;
  const toMs = Math.min(rule.at ?? Number.POSITIVE_INFINITY, now.scanTimes[0] ?? 0);
  const rows = extract.kind === 'byNum' || extract.kind === 'diff' ? extract.samples + 1 : 1;
  const fromMs = toMs - (extract.kind === 'byTime' ? extract.ms : rows * Math.max(step, levels.day.stepMs));
  const isOld = extract.kind === 'byTime' ? needsArchive(now, fromMs) : toMs < (now.scanTimes.at(-1) ?? 0);
  if (rule.source !== 'Fine' || (step === 0 && !(isOld && isArchived(now, fromMs)))) return null;

  const ids = now.index.match(condition).filter((id) => now.kind(id) !== undefined);
  const selection: Selection = {
    mayAccept: (metric) => verdict(condition, metric) !== false,
    app: requiredApp(condition),
    accepts: ({ labels }) => fulfils(labels, condition),
  };
  const left = { samples: budget.samples };
  const table = readTable(now, { ids, selection, fromMs, toMs, stepMs: step }, left);
  // The rule is charged for the table itself when it reads it.
  budget.samples = left.samples + (table === null ? 0 : table.series.size * table.times.length);
  if (table !== null) return sourceOf(table, now.movedMs);
  throw new TooMuch(
    `this is more than the ${maxSamplesPerQuery} samples that a query may read: narrow the condition or the time, or set a longer step`,
  );
}

function sourceOf({ times, series }: Table, movedMs: number): SeriesSource {
  const columns = [...series.values()];
  const index = labelIndex();
  for (const [id, { labels }] of columns.entries()) index.add({ id, labels });
  const newest = (id: number, samples: number) => (columns[id]?.values ?? []).slice(-samples).reverse();
  const history = (id: number, samples: number) =>
    newest(id, samples).map((value) => (Number.isNaN(value) ? null : value));
  return {
    index,
    scanTimes: times.toReversed(),
    movedMs,
    kind: (id) => columns[id]?.kind,
    tip: (id) => history(id, 1)[0] ?? null,
    history,
    floats: (id, samples) => Float64Array.from(newest(id, samples)),
    states: () => [],
  };
}

/** Whether series of this metric fulfil the condition; null if that depends on other labels. */
function verdict(condition: Condition, metric: string): boolean | null {
  switch (condition.kind) {
    case 'and':
    case 'or': {
      const sides = [verdict(condition.left, metric), verdict(condition.right, metric)];
      const deciding = condition.kind === 'or';
      return sides.includes(deciding) ? deciding : sides.includes(null) ? null : !deciding;
    }
    case 'not': {
      const inner = verdict(condition.inner, metric);
      return inner === null ? null : !inner;
    }
    default:
      return condition.label === 'metric' && metric !== '' ? fulfils({ metric }, condition) : null;
  }
}

function requiredApp(condition: Condition): string | undefined {
  if (condition.kind === 'and') return requiredApp(condition.left) ?? requiredApp(condition.right);
  return condition.kind === 'eq' && condition.label === 'app' ? condition.value : undefined;
}
