import { isChange, versionsDiffer } from '../../client/upgrade-rule.ts';
import { json, type Route } from '../../http/route.ts';

/** An older host passes requests on without applying the rule. These routes wrap the reply for its client. */
const passingPaths = ['/v1/peer/action', '/v1/peer/operations'];

/** Makes the routes refuse changes for as long as `refusal` gives a reason. */
export function refusingChanges(routes: readonly Route[], refusal: () => string | null): readonly Route[] {
  return routes.map((route) => {
    // The other routes of peers keep the cluster running, and open ones must not tell strangers its hosts.
    const isPassedOn = passingPaths.includes(route.path);
    const isGuarded = route.access === 'act' || route.access === 'admin' || isPassedOn;
    if (route.method === 'GET' || !isGuarded) return route;
    const handle: Route['handle'] = (request) => {
      // The path of a request may have the suffix of a format.
      const path = route.path.replace(/[:*](\w+)/g, (_, name: string) =>
        encodeURIComponent(request.params[name] ?? ''),
      );
      const error = isChange(path, request.body) ? refusal() : null;
      if (error === null) return route.handle(request);
      const reply = json({ error, code: versionsDiffer }, 409);
      return isPassedOn ? json(reply) : reply;
    };
    return { ...route, handle };
  });
}
