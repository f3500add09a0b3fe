export const currentName = 'current';

/** The URL for "current", a hash, or a snapshot name. */
export function scheduleUrl(name: string): string {
  if (name === currentName) return '/v1/schedule';
  if (/^[0-9a-f]{64}$/.test(name)) return `/v1/schedule/${name}`;
  return `/v1/backup/${encodeURIComponent(name.replace(/\.json\.gz$/, ''))}`;
}
