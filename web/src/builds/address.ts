import type { BuildName } from '../../../src/features/builder/api.ts';

export function buildHref({ host, id }: BuildName): string {
  return `/build?${new URLSearchParams({ host, id })}`;
}

/** With an app, the list has only its builds and those of its stages. */
export function buildsHref(app: string | null = null): string {
  return app === null ? '/builds' : `/builds?app=${encodeURIComponent(app)}`;
}
