// Requests to other agents, whose answers are parsed by the schemas of their endpoints.
import { BadInput, parse } from '../../base/schema.ts';
import { type AnswerOf, type AnyInput, type Endpoint, type InputOf, targetText } from '../endpoint.ts';
import { type PeerClient, PeerError } from './peer-http.ts';

export interface PeerRequest {
  /** "ip:port" */
  readonly addr: string;
  readonly timeoutMs: number;
  /** Of the answer. */
  readonly maxBytes: number;
}

type Sender<N> = N extends `GET ${string}`
  ? Pick<PeerClient, 'getJson'>
  : Pick<PeerClient, 'postJson'> | Pick<PeerClient, 'postOnce'>;

/** Rejects with a PeerError, also if the answer does not match. With `isOnce`, it uses `postOnce`. */
export async function askPeer<C extends Readonly<Record<N, Endpoint>>, N extends keyof C & string>(
  http: Sender<N>,
  contract: C,
  name: N,
  request: PeerRequest & InputOf<N, C[N]> & { readonly isOnce?: true },
): Promise<AnswerOf<C[N]>> {
  const { addr, timeoutMs, maxBytes, isOnce, body = {} } = request as typeof request & AnyInput;
  const [client, path] = [http as PeerClient, targetText(name, request as AnyInput)];
  const answer = await (name.startsWith('GET ')
    ? client.getJson(addr, path, timeoutMs, maxBytes)
    : client[isOnce ? 'postOnce' : 'postJson'](addr, path, body, timeoutMs, maxBytes));
  try {
    return parse(contract[name].answer, answer) as AnswerOf<C[N]>;
  } catch (error) {
    throw error instanceof BadInput ? new PeerError(addr, path, `the answer is invalid: ${error.message}`) : error;
  }
}
