import type { Stream, StreamClient, StreamSocket } from '../route.ts';
import type { GraphqlService } from './service.ts';

/** Creates the handler of a WebSocket client. */
type Open = (socket: StreamSocket) => StreamClient;

/** Limit of messages that a client may send while the library is loaded. A page sends two or three. */
const maxWaiting = 100;

/**
 * GraphQL over WebSocket. The library is loaded for the first client, because it is half a megabyte of code that most
 * agents never need.
 */
export function graphqlStream(path: string, service: () => Promise<GraphqlService>): Stream {
  let open: Open | null = null;
  return {
    path,
    shows: {},
    summary: 'WebSocket: GraphQL with subscriptions; subprotocols graphql-transport-ws and graphql-ws (the older one)',
    subprotocols: ['graphql-transport-ws', 'graphql-ws'],
    open(_query, _send, socket) {
      if (open !== null) return open(socket);
      const loaded = load(service).then((loadedOpen) => {
        open = loadedOpen;
        return loadedOpen;
      });
      return onceLoaded(loaded, socket);
    },
  };
}

async function load(loadService: () => Promise<GraphqlService>): Promise<Open> {
  const [{ realTimers, session }, { modernWords, olderWords }, service] = await Promise.all([
    import('./session.ts'),
    import('./protocol.ts'),
    loadService(),
  ]);
  return (socket) =>
    session(service, socket.subprotocol === 'graphql-transport-ws' ? modernWords : olderWords, socket, realTimers);
}

/** Keeps the client's messages in order until the library is loaded. */
function onceLoaded(loaded: Promise<Open>, socket: StreamSocket): StreamClient {
  const said: string[] = [];
  let client: StreamClient | null = null;
  let gone = false;
  loaded.then(
    (open) => {
      if (gone) return;
      client = open(socket);
      for (const text of said.splice(0)) client.receive(text);
    },
    (error: Error) => {
      if (!gone) socket.close(1011, `GraphQL cannot be loaded: ${error.message}`.slice(0, 100));
    },
  );
  return {
    receive(text) {
      if (client !== null) client.receive(text);
      else if (said.length < maxWaiting) said.push(text);
      else socket.close(1008, 'too many messages before the first answer');
    },
    drained: () => client?.drained?.(),
    leave() {
      gone = true;
      client?.leave();
    },
  };
}
