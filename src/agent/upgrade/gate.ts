import { isChange, versionsDiffer } from '../../client/upgrade-rule.ts';
import { json, type Route } from '../../http/route.ts';

/** Makes the routes refuse changes for as long as `refusal` gives a reason. */
export function refusingChanges(routes: readonly Route[], refusal: () => string | null): readonly Route[] {
  return routes.map((route) => {
    // The other routes of peers keep the cluster running, and open ones must not tell strangers its hosts.
    const isGuarded = route.access === 'act' || route.access === 'admin' || route.path === '/v1/peer/action';
    if (route.method !== 'POST' || !isGuarded) return route;
    const handle: Route['handle'] = (request) => {
      // The path of a request may have the suffix of a format.
      const path = route.path.replace(/[:*](\w+)/g, (_, name: string) =>
        encodeURIComponent(request.params[name] ?? ''),
      );
      const error = isChange(path, request.body) ? refusal() : null;
      return error === null ? route.handle(request) : json({ error, code: versionsDiffer }, 409);
    };
    return { ...route, handle };
  });
}
