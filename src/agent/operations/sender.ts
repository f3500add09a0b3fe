import { type HttpRequest, RequestFailure } from '../../http/route.ts';
import type { Starter } from './state.ts';

/** For a request that another host may have to answer with the rights of its sender. */
export function senderOf({ principal, grant }: Pick<HttpRequest, 'principal' | 'grant'>): Starter {
  if (grant === undefined) throw new RequestFailure(401, 'this needs the token');
  return { principal, grant };
}
