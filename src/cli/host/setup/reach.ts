import { lookup } from 'node:dns/promises';
import { connect, isIP } from 'node:net';
import { askToJoin, type Joining } from '../../../agent/invitations/exchange.ts';
import type { Invitation } from '../../../agent/invitations/text.ts';
import { readWelcome, type Welcome } from '../../../agent/invitations/welcome.ts';
import { isLoopback, joinAddr } from '../../../base/address.ts';
import { agentClient, errorOf } from '../../../client/agent.ts';
import { ask } from '../../../client/call.ts';
import { AgentUnreachable } from '../../../client/exits.ts';

/** A host of the cluster, as this host reaches it. */
export interface Reached {
  /** "ip:port" */
  readonly addr: string;
  /** The address of this host in the same network. */
  readonly ownIp: string;
}

const usualPort = 8379;
const connectMs = 5_000;
/** The leader may have to be elected first. */
const joinMs = 45_000;

/** Finds the address at which HOST or HOST:PORT answers. Rejects with an AgentUnreachable that says what to do. */
export async function reach(host: string): Promise<Reached> {
  const { name = host, port: portText } = /^(?<name>\[.+\]|[^:]+)(?::(?<port>\d{1,5}))?$/.exec(host)?.groups ?? {};
  const port = Number(portText ?? usualPort);
  const ips = await addressesOf(name.replaceAll(/[[\]]/g, ''));
  const problems: string[] = [];
  for (const ip of ips) {
    const tried = await ownAddressTo(ip, port);
    if (typeof tried !== 'string') {
      problems.push(`${joinAddr(ip, port)}: ${problemOf(tried, port)}`);
      continue;
    }
    if (tried === ip || isLoopback(ip)) {
      throw new Error(`${host} is this host. Name another one, which is in the cluster already`);
    }
    return { addr: joinAddr(ip, port), ownIp: tried };
  }
  throw new AgentUnreachable(`${host} does not answer.\n${problems.join('\n')}`);
}

async function addressesOf(name: string): Promise<readonly string[]> {
  if (isIP(name) !== 0) return [name];
  try {
    return [...new Set((await lookup(name, { all: true })).map(({ address }) => address))];
  } catch {
    throw new AgentUnreachable(`no host with the name ${name} is known here: use its IP address`);
  }
}

/** The local address of a connection, or why there is none. */
function ownAddressTo(ip: string, port: number): Promise<string | NodeJS.ErrnoException> {
  return new Promise((resolve) => {
    const socket = connect({ host: ip, port });
    const end = (result: string | Error): void => {
      socket.destroy();
      resolve(result);
    };
    socket.setTimeout(connectMs, () => end(Object.assign(new Error('no answer'), { code: 'ETIMEDOUT' })));
    socket.once('connect', () => end(socket.localAddress ?? ip));
    socket.once('error', end);
  });
}

function problemOf({ code, message }: NodeJS.ErrnoException, port: number): string {
  switch (code) {
    case 'ECONNREFUSED':
      return 'nothing listens there. Make the cluster on that host first: stellwerk setup';
    case 'ETIMEDOUT':
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
      return `no answer (${code}). Check the address, and let TCP ${port} through the firewalls`;
    default:
      return message;
  }
}

export type Reply =
  | { readonly kind: 'welcome'; readonly welcome: Welcome }
  | { readonly kind: 'refused'; readonly status: number; readonly error: string };

/** Proves possession of the invitation to the host and returns its response. */
export async function requestWelcome(addr: string, invitation: Invitation, joining: Joining): Promise<Reply> {
  const asking = askToJoin(invitation, joining);
  const reply = await ask(agentClient(`http://${addr}`, null), 'POST /v1/join', {
    body: asking.request,
    timeoutMs: joinMs,
  });
  if (!reply.ok) {
    const { error } = reply.refusal;
    return { kind: 'refused', status: reply.status, error: typeof error === 'string' ? error : errorOf(reply) };
  }
  const welcome = readWelcome(asking.open(reply.value));
  if (welcome !== null) return { kind: 'welcome', welcome };
  const error = `the answer of ${addr} does not come from a host that knows the invitation. Check the address`;
  return { kind: 'refused', status: 200, error };
}
