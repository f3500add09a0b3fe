import { errorText } from '../../base/error-text.ts';
import type { PeerRelay } from '../../http/peers/peer-http.ts';
import { type HttpReply, type HttpRequest, problem, type Route } from '../../http/route.ts';
import { isRelayed, rangeParameter, relayPrefix } from './paths.ts';
import { type Hosts, targetOf } from './target.ts';

const timeoutMs = 10_000;
const maxBytes = 32 * 1024 * 1024;

/** Lets a browser read the data of every host through the one at which it has logged in. */
export function hostPageRoutes(hosts: Hosts, http: PeerRelay): readonly Route[] {
  async function handle({ method: given, params, query, body, principal }: HttpRequest): Promise<HttpReply> {
    const method: 'GET' | 'POST' = given === 'GET' ? 'GET' : 'POST';
    const { host = '', path: rest = '' } = params;
    const target = targetOf(hosts, host, principal);
    if ('error' in target) return problem(target.status, target.error);
    const path = `/${rest.split('/').map(encodeURIComponent).join('/')}`;
    if (!isRelayed(method, path)) return problem(404, `${method} ${path} is not passed on; ask ${host} itself`);
    const range = query.get(rangeParameter);
    if (range !== null && !/^\d{1,15}-\d{0,15}$/.test(range))
      return problem(400, `${rangeParameter} must be FIRST-LAST`);
    const passed = new URLSearchParams([...query].filter(([name]) => name !== rangeParameter)).toString();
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
  const common = { path: `${relayPrefix}:host/*path`, access: 'read', handle } as const;
  return [
    { ...common, method: 'GET', summary: 'The answer of another host to a request of its pages; needs a token' },
    { ...common, method: 'POST', summary: 'The answer of another host to /query; needs a token' },
  ];
}
