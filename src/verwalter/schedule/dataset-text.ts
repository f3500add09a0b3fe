/** Formats the values of a dataset for users: "requests 12.5". Says so if the dataset has another form. */
export function datasetText(dataset: unknown): string {
  if (!Array.isArray(dataset)) return 'no dataset';
  const [kind, ...rest] = dataset as readonly unknown[];
  switch (kind) {
    case 'SingleSeries':
    case 'SingleTip':
      return many([rest]);
    case 'MultiSeries':
    case 'MultiTip':
      return many(Array.isArray(rest[0]) ? rest[0] : []);
    case 'Chart':
      return Object.entries(recordOf(rest[0]))
        .map(([name, count]) => `${name} ${valueText(count)}`)
        .join(', ');
    case 'Empty':
      return 'nothing found';
    case 'Incompatible':
      return `incompatible: ${String(rest[0])}`;
    default:
      return `unknown kind ${String(kind)}`;
  }
}

/** More would be unreadable. */
const maxSeries = 4;

function many(series: readonly unknown[]): string {
  if (series.length === 0) return 'nothing found';
  const shown = series.slice(0, maxSeries).map(oneText);
  return series.length > maxSeries ? `${shown.join(', ')} and ${series.length - maxSeries} more` : shown.join(', ');
}

function oneText(series: unknown): string {
  const [key, chunk, stamps] = Array.isArray(series) ? (series as readonly unknown[]) : [];
  const [kind, held] = Array.isArray(chunk) ? (chunk as readonly unknown[]) : [];
  // A state value is a pair of start time and text.
  const value = kind === 'State' && Array.isArray(held) ? held[1] : newestOf(held, stamps);
  const labels = Object.values(recordOf(key)).map(String).join(' ');
  return labels === '' ? valueText(value) : `${labels} ${valueText(value)}`;
}

function newestOf(held: unknown, stamps: unknown): unknown {
  if (!Array.isArray(held)) return held;
  if (!Array.isArray(stamps)) return null;
  let newest = 0;
  for (let index = 1; index < stamps.length; index++) if (stamps[index] > stamps[newest]) newest = index;
  return held[newest] ?? null;
}

function valueText(value: unknown): string {
  if (value === null || value === undefined) return 'unknown';
  if (typeof value !== 'number') return String(value);
  return Number.isInteger(value) ? String(value) : String(Number(value.toPrecision(4)));
}

function recordOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Record<string, unknown>) : {};
}
