export type Format = 'openmetrics' | 'text';

/** Uses OpenMetrics 1.0 on request, otherwise the text format 0.0.4, which all scrapers read. */
export function formatFor(accept: string): Format {
  return /application\/openmetrics-text/i.test(accept) ? 'openmetrics' : 'text';
}

export const contentTypes: Readonly<Record<Format, string>> = {
  openmetrics: 'application/openmetrics-text; version=1.0.0; charset=utf-8',
  text: 'text/plain; version=0.0.4; charset=utf-8',
};

/** Units of metrics whose names do not contain them. */
const units: readonly (readonly [pattern: RegExp, unit: string])[] = [
  [/^cpu\.(?!ctxt|forks)|^(user|system)_time$/, 'clock ticks, 100 per second'],
  [/^psi\.|^cgroup\.cpu\.(usage|user|system|throttled_time|quota|period)$/, 'microseconds'],
  [/^disk\..*time$/, 'milliseconds'],
  [/^(vsize|rss|swap)$|bytes|^memory\.|^cgroup\.(memory\.(current|peak|max|high|working_set)|swap)/, 'bytes'],
  [/^(uptime|idle_time)$|seconds$/, 'seconds'],
];

export function helpOf(original: string, type: string): string {
  const unit = units.find(([pattern]) => pattern.test(original))?.[1];
  return `${original || 'a series without a name'}, a ${type}${unit === undefined ? '' : ` of ${unit}`}`;
}
