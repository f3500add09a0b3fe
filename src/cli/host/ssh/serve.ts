import { type ClientRequest, createServer, type IncomingMessage, request, type Server } from 'node:http';
import { performServerHandshake } from 'node:http2';
import { type Duplex, pipeline } from 'node:stream';
import { plainStream, type Service, sessionOptions, windowBytes } from '../../../client/ssh-tunnel.ts';
import { agentUrl } from '../../../client/target.ts';
import { relay } from '../../../sync/push/gate.ts';

export interface Login {
  /** Of the agent. */
  readonly addr: string;
  /** Only this key may sign uploads. Null: any that the agent accepts. */
  readonly name: string | null;
  /** Sent with every request. The client never learns it. */
  readonly secret: string | null;
}

/** The other end of `openTunnel`. Resolves when the stream ends. */
export function serveTunnel(stream: Duplex, login: Login): Promise<void> {
  const proxy = agentProxy(login);
  const session = performServerHandshake(stream, {
    ...sessionOptions,
    settings: { ...sessionOptions.settings, maxConcurrentStreams: 64 },
  });
  session.once('remoteSettings', () => session.setLocalWindowSize(2 * windowBytes));
  session.on('stream', (opened, headers) => {
    const connection = plainStream(opened).on('error', ignore);
    if (opened.closed) return;
    opened.respond();
    if (headers[':authority'] === ('upload' satisfies Service)) void relay(connection, login.addr, login.name);
    else proxy.emit('connection', connection);
  });
  session.on('error', ignore);
  stream.on('end', () => session.destroy());
  return new Promise((resolve) => session.on('close', resolve));
}

/** Parses each request, because one without the token would get the rights of a local user. */
function agentProxy({ addr, secret }: Login): Server {
  const url = new URL(agentUrl(addr));
  const forward = ({ method, url: path, headers, socket }: IncomingMessage): ClientRequest => {
    const own = Object.entries(headers).filter(([name]) => passedHeaders.test(name));
    if (secret !== null) own.push(['authorization', `Bearer ${secret}`]);
    const sent = request(url, { method, path, headers: Object.fromEntries(own), agent: false });
    sent.on('error', (error) => {
      if (socket.destroyed) return;
      process.stderr.write(`stellwerk receive: the agent does not answer: ${error.message}\n`);
      socket.destroy();
    });
    socket.once('close', () => sent.destroy());
    return sent;
  };
  const server = createServer((asked, answer) => {
    const sent = forward(asked).on('response', (reply) => {
      answer.writeHead(reply.statusCode ?? 502, reply.headers);
      pipeline(reply, answer, ignore);
    });
    if (asked.method === 'POST') asked.pipe(sent);
    else sent.end();
  });
  return server.on('upgrade', (asked, client) => {
    forward(asked)
      .setHeader('connection', 'upgrade')
      .setHeader('upgrade', 'websocket')
      .on('response', (reply) => {
        client.write(headOf(reply));
        pipeline(reply, client, ignore);
      })
      .on('upgrade', (reply, agent, early) => {
        client.write(Buffer.concat([Buffer.from(headOf(reply)), early]));
        pipeline(agent, client, ignore);
        pipeline(client, agent, ignore);
      })
      .end();
  });
}

const passedHeaders = /^(accept|content-type|content-length|deadline|idempotency-key|sec-websocket-.*)$/;

function headOf({ statusCode, statusMessage, headers }: IncomingMessage): string {
  const { 'transfer-encoding': _decoded, ...rest } = headers;
  const lines = Object.entries(rest).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${statusCode} ${statusMessage}\r\n${lines.join('')}\r\n`;
}

/** The client notices and reports a broken connection. */
function ignore(): void {}
