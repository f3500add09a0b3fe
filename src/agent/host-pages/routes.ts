import { errorText } from '../../base/error-text.ts';
import { type RequestTo, route } from '../../http/implement.ts';
import type { PeerRelay } from '../../http/peers/peer-http.ts';
import { problem, type Reply, type Route } from '../../http/route.ts';
import { hostPagesContract as contract } from './contract.ts';
import { isRelayed, rangeParameter } from './paths.ts';
import { type Hosts, targetOf } from './target.ts';

type Relayed = RequestTo<typeof contract, 'POST /v1/hosts/:host/*path'>;

const timeoutMs = 10_000;
const maxBytes = 32 * 1024 * 1024;

/** Lets a browser read the data of every host through the one at which it has logged in. */
export function hostPageRoutes(hosts: Hosts, http: PeerRelay): readonly Route[] {
  async function handle({ method: given, params, query, body, principal, raw }: Relayed): Promise<Reply<never>> {
    const method: 'GET' | 'POST' = given === 'GET' ? 'GET' : 'POST';
    const { host, path: rest } = params;
    const target = targetOf(hosts, host, principal);
    if ('error' in target) return problem(target.status, target.error);
    const path = `/${rest.split('/').map(encodeURIComponent).join('/')}`;
    if (!isRelayed(method, path)) return problem(404, `${method} ${path} is not passed on; ask ${host} itself`);
    const range = query[rangeParameter] ?? null;
    const passed = new URLSearchParams([...raw.query].filter(([name]) => name !== rangeParameter)).toString();
    try {
      const asked = { method, path: passed === '' ? path : `${path}?${passed}`, body, range };
      const { status, bytes, isJson, contentRange } = await http.relay(target.addr, asked, timeoutMs, maxBytes);
      return {
        status,
        text: bytes,
        contentType: isJson ? 'application/json' : 'text/plain; charset=utf-8',
        headers: contentRange === null ? {} : { 'content-range': contentRange },
      };
    } catch (error) {
      return problem(502, `the host ${host} does not answer: ${errorText(error)}`);
    }
  }
  return [route(contract, 'GET /v1/hosts/:host/*path', handle), route(contract, 'POST /v1/hosts/:host/*path', handle)];
}
