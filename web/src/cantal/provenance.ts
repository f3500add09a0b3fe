import { formatDuration, formatMs } from '../common/format.ts';

/** The source of a host's data. */
export type Provenance =
  /** `own`: this agent's history. `asked`: requested over HTTP. `stream`: pushed by the host. */
  | { readonly kind: 'fresh'; readonly from: 'own' | 'asked' | 'stream'; readonly ageMs: number | null }
  /** Cached data of a host that does not answer. */
  | { readonly kind: 'mirror'; readonly ageMs: number | null }
  /** No data is available. */
  | { readonly kind: 'missing' }
  /** Gossip has declared the host dead, so it is not queried. */
  | { readonly kind: 'dead' };

export interface Source {
  readonly from: 'own' | 'asked' | 'stream' | 'mirror';
  readonly age_ms: number | null;
}

export function provenanceOf(source: Source | undefined, dead: boolean): Provenance {
  if (source === undefined) return { kind: dead ? 'dead' : 'missing' };
  const { from, age_ms: ageMs } = source;
  return from === 'mirror' ? { kind: 'mirror', ageMs } : { kind: 'fresh', from, ageMs };
}

export function toneOf({ kind }: Provenance): 'good' | 'warn' | 'bad' {
  switch (kind) {
    case 'fresh':
      return 'good';
    case 'mirror':
      return 'warn';
    case 'missing':
    case 'dead':
      return 'bad';
    default:
      return kind satisfies never;
  }
}

/** Used as a title, and shown next to the name in unusual cases. */
export function provenanceWords(provenance: Provenance): string {
  const old = (ageMs: number | null) => (ageMs === null ? '' : `, ${formatDuration(ageMs)} old`);
  switch (provenance.kind) {
    case 'fresh': {
      const words = { own: 'this agent’s own history', asked: 'asked just now', stream: 'from its stream' };
      const { from, ageMs } = provenance;
      return ageMs === null ? words[from] : `${words[from]}, ${formatMs(ageMs)} old`;
    }
    case 'mirror':
      return `does not answer: cached data${old(provenance.ageMs)}`;
    case 'missing':
      return 'did not answer in time';
    case 'dead':
      return 'dead';
    default:
      return provenance satisfies never;
  }
}
