import { createHash } from 'node:crypto';
import { tryParseJson } from '../../base/json.ts';
import { tryParse } from '../../base/schema.ts';
import { checkRules, type Rule } from '../query/rule.ts';
import { limits } from './limits.ts';
import { filterSchema } from './messages.ts';

/** The selection of a subscription: source and condition of a rule. */
export interface Filter {
  /** 16 hex digits, equal on both sides. */
  readonly id: string;
  /** JSON: [source, condition]. */
  readonly text: string;
}

export interface WantedFilter extends Filter {
  /** Number of rows that a query needs. */
  readonly samples: number;
}

export function filterId(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/**
 * The filters for the rules of a query, by rule, if mirrors can answer all of them; null if a rule looks back too far.
 * `rules` must be validated.
 */
export function filtersOf(
  rules: Readonly<Record<string, unknown>>,
  checked: ReadonlyMap<string, Rule>,
  intervalMs: number,
): ReadonlyMap<string, WantedFilter> | null {
  const filters = new Map<string, WantedFilter>();
  for (const [id, rule] of checked) {
    const samples = rule.source === 'Tip' ? 1 : rowsOf(rule, intervalMs);
    if (rule.at !== undefined || rule.step !== undefined || samples > limits.maxSamples) return null;
    const { series } = rules[id] as { series: { condition: unknown } };
    const text = JSON.stringify([rule.source, series.condition]);
    if (Buffer.byteLength(text) > limits.maxFilterBytes) return null;
    filters.set(id, { id: filterId(text), text, samples });
  }
  return filters;
}

function rowsOf({ extract }: Rule, intervalMs: number): number {
  switch (extract.kind) {
    case 'tip':
      return 1;
    case 'diff':
      return extract.samples + 1;
    case 'byNum':
      return extract.samples;
    case 'byTime':
      // One more sample before the window shows that the window is complete.
      return Math.ceil(extract.ms / intervalMs) + 2;
    default:
      return extract satisfies never;
  }
}

/** The rule of a peer's filter; null if it is invalid. */
export function ruleOfFilter(text: string): Rule | null {
  const filter = tryParse(filterSchema, tryParseJson(text));
  if (filter === undefined) return null;
  const [source, condition] = filter;
  const checked = checkRules({ filter: { series: { source, condition }, extract: ['Tip'] } });
  return checked.kind === 'ok' ? (checked.value.get('filter') ?? null) : null;
}
