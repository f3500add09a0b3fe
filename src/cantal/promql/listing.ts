// The lists of Prometheus' API: series, names and values of labels, and metadata.
import { helpOf } from '../openmetrics/exposition.ts';
import type { Labels } from '../query/dataset.ts';
import type { Matcher } from './ast.ts';
import type { Entry } from './catalog.ts';
import type { Metadata } from './messages.ts';
import { labelValue, toObject } from './tags.ts';

export type Listed = Omit<Entry, 'id'>;

/** Plain data apart from the matchers. Without selectors it covers all series. */
export type Listing = { readonly selectors: readonly (readonly Matcher[])[] } & (
  | { readonly kind: 'series' | 'labels' | 'metadata' }
  | { readonly kind: 'values'; readonly label: string }
);

/** The items of a list. Those of several hosts can be joined. */
export function itemsOf(
  listing: Listing,
  find: (matchers: readonly Matcher[]) => readonly Listed[],
): readonly unknown[] {
  const entries = [
    ...new Set((listing.selectors.length === 0 ? [[]] : listing.selectors).flatMap((each) => find(each))),
  ];
  switch (listing.kind) {
    case 'series':
      return [...new Map(entries.map(({ tags }) => [tags.id, tags])).values()].map(toObject);
    case 'labels':
      return [...new Set(entries.flatMap(({ tags }) => tags.pairs.map(([label]) => label)))];
    case 'values':
      return [...new Set(entries.map(({ tags }) => labelValue(tags, listing.label)))].filter((value) => value !== '');
    case 'metadata': {
      const first = new Map<string, Metadata>();
      for (const { tags, type, original } of entries) {
        const name = labelValue(tags, '__name__');
        if (!first.has(name)) first.set(name, [{ type, help: helpOf(original, type), unit: '' }]);
      }
      return [...first];
    }
    default:
      return listing satisfies never;
  }
}

/** The field `data` of the reply, by the kind of the list. */
export interface Lists {
  readonly series: readonly Labels[];
  readonly labels: readonly string[];
  readonly values: readonly string[];
  readonly metadata: Readonly<Record<string, Metadata>>;
}

/** `items` are those of itemsOf() for this kind. `limit` applies to metadata. */
export function listOf<Kind extends keyof Lists>(kind: Kind, items: readonly unknown[], limit: number): Lists[Kind];
export function listOf(kind: keyof Lists, items: readonly unknown[], limit: number): unknown {
  if (kind === 'series') return items;
  if (kind !== 'metadata') return [...new Set(items)].sort();
  return Object.fromEntries([...new Map(items as readonly (readonly [string, unknown])[])].slice(0, limit));
}
