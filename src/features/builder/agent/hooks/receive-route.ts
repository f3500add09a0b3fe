// The route that a forge calls.

import { route } from '../../../../http/implement.ts';
import { json, problem, type Route } from '../../../../http/route.ts';
import { builderContract as contract } from '../../contract.ts';
import type { StoredHook } from '../../records.ts';
import type { Deliveries } from './deliveries.ts';
import { hookStarter } from './follow-branch.ts';
import { activeHook, secretsOf } from './hook.ts';
import { eventOf, isAuthentic } from './payload.ts';
import type { HookPorts } from './ports.ts';

export function receiveRoute(ports: HookPorts, deliveries: Deliveries): Route {
  /** By app. Anybody can call the route, and opening a sealed value takes milliseconds of the control loop. */
  const opened = new Map<string, { readonly sealed: string; readonly secret: string }>();
  const secretOf = (app: string, hook: StoredHook): string => {
    const known = opened.get(app);
    if (known?.sealed === hook.sealed) return known.secret;
    const { secret } = secretsOf(hook, ports.secretsKeyFile);
    opened.set(app, { sealed: hook.sealed, secret });
    return secret;
  };
  return route(contract, 'POST /v1/webhooks/:app', ({ params: { app }, delivery }) => {
    const hook = activeHook(ports, app);
    // One answer for both, so that strangers do not learn which apps exist.
    if (hook === null || delivery === undefined || !isAuthentic(delivery, secretOf(app, hook)))
      return problem(401, 'the secret is wrong, or this app has no webhook. See:  stellwerk ci status');
    const { principal } = hookStarter(app, false);
    const event = eventOf(delivery);
    if (event.kind === 'invalid') return { ...problem(400, event.text), principal };
    // GitLab switches a webhook off that answers with errors.
    if (event.kind !== 'branch') return { ...json({ text: event.text }), principal };
    if (event.branch !== hook.branch && !hook.hasPreviews)
      return { ...json({ text: `Only the branch ${hook.branch} is deployed.` }), principal };
    const { id } = deliveries.accept(app, event.branch);
    return { ...json({ id, text: `Accepted. See:  stellwerk ci status ${app}` }, 202), principal };
  });
}
