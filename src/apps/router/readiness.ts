// Asks the readiness URL of a router.
import { joinAddr } from '../../base/address.ts';
import { shortRequest } from '../../http/short-request.ts';

export const readinessPath = '/.well-known/stellwerk/ready';
/** Has the hash of the router's sites. */
export const routerHeader = 'stellwerk-router';

/** `down`: no router answers. */
export type Readiness = 'ready' | 'drained' | 'isolated' | 'down';

/** Any other machine may have got the address of a lost host, so an open port is not enough. */
export async function readinessAt(ip: string, port: number, timeoutMs: number): Promise<Readiness> {
  const answer = await shortRequest(`http://${joinAddr(ip, port)}${readinessPath}`, { timeoutMs }).catch(() => null);
  if (answer?.headers[routerHeader] === undefined) return 'down';
  if (answer.status === 200) return 'ready';
  return answer.text.trim() === 'drained' ? 'drained' : 'isolated';
}
