import { usePlace } from '../navigation/place.ts';

/** The resources that GET /v1/top can rank by. */
export const resources = [
  { use: 'memory', title: 'Memory' },
  { use: 'cpu', title: 'CPU' },
  { use: 'disk', title: 'Disk' },
  { use: 'network', title: 'Network' },
  { use: 'files', title: 'Open files' },
] as const;
export type Resource = (typeof resources)[number]['use'];

export function resourceOf(text: string | null): Resource {
  return resources.find(({ use }) => use === text)?.use ?? 'memory';
}

/** The page that shows what used a resource at a time. */
export function momentHref(use: Resource, time: number): string {
  return `/local/processes?use=${use}&at=${Math.round(time)}`;
}

/** The time in the URL; null means now. */
export function momentOf(params: URLSearchParams): number | null {
  const at = params.get('at') ?? '';
  return /^\d{1,15}$/.test(at) ? Number(at) : null;
}

export function useMoment(): number | null {
  return momentOf(usePlace().params);
}

/** The address with the selected time, so that the time stays selected on the next page. */
export function withMoment(href: string): string {
  const at = momentOf(new URLSearchParams(location.search));
  return at === null || /[?&]at=|#/.test(href) ? href : `${href}${href.includes('?') ? '&' : '?'}at=${at}`;
}

/** The previous or next time in a sorted list, or null. */
export function neighbourOf(times: readonly number[], at: number, direction: 'earlier' | 'later'): number | null {
  const found = direction === 'earlier' ? times.findLast((time) => time < at) : times.find((time) => time > at);
  return found ?? null;
}

/** Returns null if the list is empty. */
export function nearestOf(times: readonly number[], at: number): number | null {
  return times.reduce<number | null>(
    (best, time) => (best === null || Math.abs(time - at) < Math.abs(best - at) ? time : best),
    null,
  );
}
