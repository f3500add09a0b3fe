// Passes a stream of another host's pages through a connection between the two agents.
//
// The first message of the asking agent is the path of the stream. All others, in both directions, are those of the stream.
import { newestOnly } from '../../http/answers/newest-only.ts';
import { subjectOf } from '../../http/answers/streams.ts';
import { openPeerSocket, type PeerSocketOptions } from '../../http/peers/peer-socket.ts';
import type { PeerSink, PeerStream } from '../../http/peers/peer-streams.ts';
import { policyViolation, type Stream, type StreamClient } from '../../http/route.ts';
import { relayedStreams, relayPrefix } from './paths.ts';
import { type Hosts, targetOf } from './target.ts';

const peerPath = '/v1/peer/page_stream';
const maxMessageBytes = 16 * 1024 * 1024;
const backlogLimitBytes = 2 * 1024 * 1024;
/** RFC 6455, section 7.4 */
const badGateway = 1011;

/** The side of the host at which the browser has logged in. */
export function relayStream(hosts: Hosts, link: Pick<PeerSocketOptions, 'keys' | 'connector'>): Stream {
  const pattern = `${relayPrefix}*`;
  return {
    path: pattern,
    // The stream that is passed on decides what a limited reader sees.
    shows: {},
    summary: 'WebSocket: HOST/v1/stream or HOST/v1/live of another host; needs a token',
    open(query, _send, socket) {
      const [host = '', ...rest] = subjectOf(pattern, socket.path, query).split('/');
      const path = `/${rest.join('/')}`;
      const target = targetOf(hosts, host, socket.principal);
      const close = (code: number, reason: string): void => socket.close(code, reason.slice(0, 40));
      if ('error' in target || !relayedStreams.includes(path)) {
        close(policyViolation, 'error' in target ? target.error : 'this stream is not passed on');
        return () => {};
      }
      // Each message of a page replaces its earlier ones, so only the newest needs to wait for the connection.
      let waiting: { text: string | null } | null = { text: null };
      const peer = openPeerSocket(
        { ...link, addr: target.addr, path: peerPath, maxMessageBytes },
        {
          opened() {
            peer.send(Buffer.from(path));
            if (typeof waiting?.text === 'string') peer.send(Buffer.from(waiting.text));
            waiting = null;
          },
          message: (body) => socket.post(Buffer.from(body).toString()),
          lost: () => close(badGateway, 'the host does not answer'),
        },
      );
      return {
        receive(text) {
          if (waiting === null) peer.send(Buffer.from(text));
          else waiting.text = text;
        },
        leave: () => peer.close(),
      };
    },
  };
}

/** The side of the host whose pages are shown. */
export function relayedStream(streams: readonly Stream[]): PeerStream {
  return {
    path: peerPath,
    summary: 'WebSocket between agents: a stream of the pages of this host',
    open(sink) {
      let client: StreamClient | null = null;
      return {
        receive(message) {
          const text = Buffer.from(message).toString();
          if (client !== null) return client.receive(text);
          const stream = streams.find(({ path }) => path === text && relayedStreams.includes(path));
          if (stream === undefined) sink.close('no such stream');
          else client = openFor(sink, stream);
        },
        drained: () => client?.drained?.(),
        leave: () => client?.leave(),
      };
    },
  };
}

function openFor(sink: PeerSink, stream: Stream): StreamClient {
  const post = (text: string): void => sink.send(Buffer.from(text));
  const newest = newestOnly({ ...sink, send: post }, backlogLimitBytes);
  const send = (message: unknown): void =>
    newest.offer(() => {
      const made: unknown = typeof message === 'function' ? message() : message;
      return made === null ? null : JSON.stringify(made);
    });
  const opened = stream.open(new URLSearchParams(), send, {
    subprotocol: null,
    // All relayed pages share one budget for queries.
    remoteAddress: peerPath,
    path: stream.path,
    principal: 'cluster',
    backlog: sink.backlog,
    post,
    close: (_code, reason) => sink.close(reason),
  });
  const own: StreamClient = typeof opened === 'function' ? { receive() {}, leave: opened } : opened;
  return { ...own, drained: newest.drained };
}
