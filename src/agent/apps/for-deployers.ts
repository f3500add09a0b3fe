import { refusalFor } from '../../http/access/rights.ts';
import { type HttpRequest, RequestFailure } from '../../http/route.ts';

/** For a route with `byRole`, which the server opens to tokens for any app. */
export function requireDeployer(grant: HttpRequest['grant'], app: string): void {
  const refusal = refusalFor(grant, app);
  if (refusal !== null) throw new RequestFailure(403, refusal);
}

/** On a machine without a key, the access `cluster` admits others too. */
export function requireAgent(principal: string): void {
  if (principal !== 'cluster') throw new RequestFailure(403, 'only for agents with the cluster key');
}
