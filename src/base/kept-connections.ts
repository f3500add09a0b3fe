// Connections to the local daemons for requests that are frequent and may be repeated.
import { Agent, type ClientRequest } from 'node:http';

let agent: Agent | undefined;

/** A new connection costs as much as the request itself. An idle one does not keep the process alive. */
export function keptConnections(): Agent {
  agent ??= new Agent({ keepAlive: true, maxFreeSockets: 2 });
  return agent;
}

/** Whether the request has failed only because the server had closed its connection, as a restart does. */
export function metClosedConnection(asked: ClientRequest, { code }: NodeJS.ErrnoException): boolean {
  return asked.reusedSocket && (code === 'ECONNRESET' || code === 'EPIPE');
}
