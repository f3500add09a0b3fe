import { addressText } from '../../base/address.ts';
import { containerAddon } from '../../native/container.ts';
import { diagnoseListen } from '../listen-error.ts';
import type { HttpApp, HttpBackend, Request, Response } from './backend.ts';

/** The functions of uWebSockets.js that are used here. */
export interface UwsModule {
  App(): UwsApp;
  us_listen_socket_close(socket: UwsListenSocket): void;
  us_socket_local_port(socket: UwsListenSocket): number;
  readonly DISABLED: number;
  readonly DEDICATED_COMPRESSOR_4KB: number;
  readonly LIBUS_LISTEN_EXCLUSIVE_PORT: number;
}

type UwsListenSocket = { readonly uwsListenSocket: unique symbol };
type UwsContext = { readonly uwsContext: unique symbol };

interface UwsApp {
  any(pattern: string, handler: (response: Response, request: Request) => void): void;
  ws(pattern: string, behavior: object): void;
  filter(listener: (response: Response, change: number) => void): void;
  listen(host: string, port: number, options: number, done: (socket: UwsListenSocket | false) => void): void;
  /** Takes over a connection that was accepted elsewhere. */
  adoptSocket(fd: number): void;
  close(): void;
}

interface UwsResponse extends Response {
  getRemoteAddress(): ArrayBuffer;
  upgrade(data: object, key: string, subprotocol: string, extensions: string, context: UwsContext): void;
}

/**
 * The library itself enforces two of our limits, as measured: it closes a connection 10 to 12 s after its start if the
 * head of a request is incomplete, and after the same time without a new request. It also closes a connection on which
 * a second request arrives before the first is answered.
 */
export function uwsBackend(uws: UwsModule): HttpBackend {
  return { name: 'uWebSockets.js', open: () => openApp(uws) };
}

function openApp(uws: UwsModule): HttpApp {
  const app = uws.App();
  return {
    any: (handler) => app.any('/*', handler),
    ws(path, { compress = false, upgrade, ...behavior }) {
      app.ws(path, {
        ...behavior,
        // A window of 4 kB is enough for data that repeats at each scan: `npm run bench -- remote`.
        compression: compress ? uws.DEDICATED_COMPRESSOR_4KB : uws.DISABLED,
        sendPingsAutomatically: true,
        upgrade(response: UwsResponse, request: Request, context: UwsContext) {
          upgrade(response, request, (data, subprotocol) => {
            const key = request.getHeader('sec-websocket-key');
            response.upgrade(data, key, subprotocol, request.getHeader('sec-websocket-extensions'), context);
          });
        },
      });
    },
    onConnection: (listener) => app.filter((response, change) => listener(Number(change), () => response.close())),
    remoteAddress: (response) => addressText(new Uint8Array((response as UwsResponse).getRemoteAddress())),
    listen: (host, port) =>
      new Promise((resolve, reject) => {
        // Without the option, two agents could share the port unnoticed.
        app.listen(host, port, uws.LIBUS_LISTEN_EXCLUSIVE_PORT, (socket) => {
          if (socket === false) diagnoseListen(host, port).then(reject, reject);
          else resolve({ port: uws.us_socket_local_port(socket), close: () => uws.us_listen_socket_close(socket) });
        });
      }),
    listenOn(fd) {
      const { acceptOn, ownSockets } = containerAddon();
      const port = ownSockets().find((socket) => socket.fd === fd)?.port ?? 0;
      return Promise.resolve({ port, close: acceptOn(fd, (connection) => app.adoptSocket(connection)) });
    },
    close: () => app.close(),
  };
}
