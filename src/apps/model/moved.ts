// Addresses that have passed from one app to another.
import type { ReleaseRoute } from './release.ts';
import { type AppState, type AppsState, domainOf } from './state.ts';

/** `DOMAIN` or `DOMAIN/PATH`, as in the keys of `moved`. */
export function addressOf(state: AppsState, app: string, route: ReleaseRoute): string {
  return `${domainOf(state, app, route) ?? '_'}${route.path === '/' ? '' : route.path}`;
}

/** Complete sentences. */
export function addressHints({ moved = {}, delegated = {} }: AppState): readonly string[] {
  return [
    ...Object.entries(moved).map(([address, app]) => `${address} has moved to the app ${app}.`),
    ...Object.entries(delegated).map(([address, apps]) => `${address} is delegated to ${apps.join(', ')}.`),
  ];
}
