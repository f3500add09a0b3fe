import type { Labels } from '../query/dataset.ts';
import { resultsOf } from '../query/evaluate.ts';
import { appendable } from '../query/follow.ts';
import { type Checked, checkRules, type Rule } from '../query/rule.ts';
import type { SeriesSource } from '../query/source.ts';
import { type Across, type FoldSpec, type Group, type Part, partOf } from './fold.ts';
import type { ClusterQueryBody } from './messages.ts';
import { checkHosts, type HostFacts, type HostSelector, selects } from './select.ts';

/** A validated query for sums over hosts: {"rules": {ID: rule}, "fold": {…}, "hosts": …}. */
export interface ClusterQuery {
  readonly rules: ReadonlyMap<string, Rule>;
  readonly fold: FoldSpec;
  readonly selector: HostSelector;
  /** Rule → the first requested bucket; set in queries between peers. */
  readonly since: ReadonlyMap<string, number>;
  /** The original values, for the request to peers. */
  readonly raw: Omit<ClusterQueryBody, 'since'>;
}

export function checkClusterQuery({ since = {}, ...raw }: ClusterQueryBody): Checked<ClusterQuery> {
  const rules = checkRules(raw.rules);
  if (rules.kind === 'bad') return rules;
  const hosts = checkHosts(raw.hosts);
  if (hosts.kind === 'bad') return hosts;
  const { step, across = 'Sum', by = [] } = raw.fold;
  const fold = { step, across: acrossOf(across), by: [by].flat() };
  const value = { rules: rules.value, fold, selector: hosts.value, since: new Map(Object.entries(since)), raw };
  return { kind: 'ok', value };
}

function acrossOf(given: NonNullable<ClusterQueryBody['fold']['across']>): Across {
  if (typeof given === 'string') return { how: given };
  return given[0] === 'Quantile' ? { how: 'Quantile', q: given[1] } : { how: given[0] };
}

export type HostAnswer =
  | { readonly kind: 'parts'; readonly parts: ReadonlyMap<string, Part> }
  | { readonly kind: 'left-out' }
  | { readonly kind: 'refused'; readonly path: string; readonly reason: string };

/** Derivatives need the sample before the first bucket, and scans are at most a minute apart. */
const marginMs = 120_000;

/** Computes the answer of one host. */
export function answerPart(query: ClusterQuery, host: HostFacts, moment: SeriesSource): HostAnswer {
  if (!selects(query.selector, host)) return { kind: 'left-out' };
  const newest = moment.scanTimes[0] ?? 0;
  const rules = new Map(
    [...query.rules].map(([id, rule]): [string, Rule] => {
      const since = query.since.get(id);
      if (since === undefined || rule.extract.kind !== 'byTime' || !appendable(rule)) return [id, rule];
      const ms = Math.max(1, Math.min(rule.extract.ms, newest - since * query.fold.step + marginMs));
      return [id, { ...rule, extract: { kind: 'byTime', ms } }];
    }),
  );
  const evaluated = resultsOf(rules, moment);
  if (evaluated.kind === 'tooMuch')
    return { kind: 'refused', path: `rules.${evaluated.rule}`, reason: evaluated.reason };
  const labels: Labels = { ...host.labels, host: host.hostname };
  const parts = new Map<string, Part>();
  for (const [id, result] of evaluated.results) {
    const part = partOf(result, query.fold, labels);
    if (typeof part === 'string') return { kind: 'refused', path: `rules.${id}`, reason: part };
    const since = query.since.get(id);
    parts.set(id, since === undefined || part.kind !== 'series' ? part : cut(part, part.newest - since + 1));
  }
  return { kind: 'parts', parts };
}

type SeriesPart = Extract<Part, { readonly kind: 'series' }>;

/** Keeps only the newest `rows` buckets. */
function cut(part: SeriesPart, rows: number): SeriesPart {
  const length = Math.max(0, rows);
  return {
    ...part,
    groups: part.groups.map(({ key, values, counts }) => ({
      key,
      values: values.slice(0, length),
      counts: counts?.slice(0, length) ?? null,
    })),
  };
}

/** How many buckets the rule covers if closed buckets never change; otherwise null. */
export function windowOf(rule: Rule, { step }: FoldSpec): number | null {
  return rule.extract.kind === 'byTime' && appendable(rule) ? Math.ceil(rule.extract.ms / step) + 1 : null;
}

/** Combines the known buckets of a host with those that it reported from `since` on. */
export function continued(known: Part, told: Part, since: number, window: number): Part {
  if (known.kind !== 'series' || told.kind !== 'series') return told;
  const fresh = told.newest - since + 1;
  if (fresh < 0) return told;
  const length = Math.min(window, fresh + Math.max(0, since - (known.newest - longest(known) + 1)));
  const names = new Map<string, { key: Labels; told: Group | null; known: Group | null }>();
  for (const group of told.groups) names.set(JSON.stringify(group.key), { key: group.key, told: group, known: null });
  for (const group of known.groups) {
    const name = JSON.stringify(group.key);
    names.set(name, { key: group.key, told: names.get(name)?.told ?? null, known: group });
  }
  const groups = [...names.values()].map((each): Group => {
    const bucket = <T>(row: number, of: (group: Group) => readonly T[] | null): T | undefined => {
      const newer = row < fresh;
      const group = newer ? each.told : each.known;
      const at = newer ? row : known.newest - (told.newest - row);
      return group === null ? undefined : of(group)?.[at];
    };
    const counted = (each.told ?? each.known)?.counts !== null;
    return {
      key: each.key,
      values: Array.from({ length }, (_, row) => bucket(row, ({ values }) => values) ?? null),
      counts: counted ? Array.from({ length }, (_, row) => bucket(row, ({ counts }) => counts) ?? 0) : null,
    };
  });
  // Removes groups without data in the window.
  return {
    kind: 'series',
    newest: told.newest,
    groups: groups.filter(({ values }) => values.some((value) => value !== null)),
  };
}

function longest({ groups }: SeriesPart): number {
  return groups.reduce((max, { values }) => Math.max(max, values.length), 0);
}
