import { instant } from '../promql/answer.ts';
import { catalogs } from '../promql/catalog.ts';
import { historyStorage } from '../promql/history.ts';
import { takeNotes } from '../promql/notes.ts';
import { type Parsed, parsePromql } from '../promql/parse.ts';
import { Unanswerable } from '../promql/vector.ts';
import { maxSamplesPerQuery } from '../query/extract.ts';
import type { SeriesSource } from '../query/source.ts';
import type { Match } from './rule.ts';
import { trafficEvaluator } from './traffic-rules.ts';

export type Evaluation =
  | { readonly kind: 'matches'; readonly matches: readonly Match[]; readonly leftOut: number }
  | { readonly kind: 'failed'; readonly reason: string };

/** Of one rule, so that it cannot displace all other problems of a host. */
const maxMatches = 20;

function limited(all: readonly Match[]): Evaluation {
  return { kind: 'matches', matches: all.slice(0, maxMatches), leftOut: Math.max(0, all.length - maxMatches) };
}

/** Returns a function that evaluates an expression at the time of the newest scan. */
export function evaluator(): (expression: string, source: SeriesSource) => Evaluation {
  const catalogOf = catalogs();
  const known = new Map<string, Parsed>();
  const traffic = trafficEvaluator();
  return (expression, source) => {
    const ofApps = traffic(expression, source);
    if (ofApps !== null) return limited(ofApps);
    const ms = source.scanTimes[0] ?? 0;
    const parsed = known.get(expression) ?? parsePromql(expression, { startMs: ms, endMs: ms, stepMs: 0 });
    // The parser replaces start() and end() by the time.
    if (!/\b(start|end)\b/i.test(expression)) known.set(expression, parsed);
    if (parsed.kind === 'bad') return { kind: 'failed', reason: parsed.reason };
    const storage = historyStorage({ source, catalog: catalogOf(source), budget: { samples: maxSamplesPerQuery } });
    try {
      const data = instant(parsed.expr, { storage, notes: takeNotes() }, ms);
      if (data.resultType !== 'vector') return { kind: 'failed', reason: `the result is a ${data.resultType}` };
      const matches = data.result.slice(0, maxMatches).map(({ metric, value: [, text] }) => ({
        labels: metric,
        value: Number(text.replace('Inf', 'Infinity')),
      }));
      return { kind: 'matches', matches, leftOut: data.result.length - matches.length };
    } catch (error) {
      if (error instanceof Unanswerable) return { kind: 'failed', reason: error.message };
      throw error;
    }
  };
}
