import type { Dispatcher } from 'undici';

/** How far a download may be ahead of its reader. */
const maxBytesAhead = 256 * 1024 ** 2;

/**
 * A dispatcher that buffers responses for slow readers, up to a limit. Before version 8, undici crashes the process if
 * a server closes the connection while a response is paused (nodejs/undici issue 5360). Version 8 needs Node 22.
 * HTTP/1.0 servers, such as Python's, always close the connection.
 */
export function readingAhead(dispatcher: Dispatcher): Dispatcher {
  return dispatcher.compose((dispatch) => (options, handler) => {
    let ahead = 0;
    let isBehind = false;
    const lenient = (controller: Dispatcher.DispatchController): Dispatcher.DispatchController =>
      new Proxy(controller, {
        get(target, key) {
          if (key === 'pause') {
            return () => {
              isBehind = true;
            };
          }
          if (key === 'resume') {
            return () => {
              isBehind = false;
              ahead = 0;
              target.resume();
            };
          }
          const value: unknown = Reflect.get(target, key, target);
          return typeof value === 'function' ? value.bind(target) : value;
        },
      });
    return dispatch(options, {
      onRequestStart: (controller, context) => handler.onRequestStart?.(lenient(controller), context),
      onRequestUpgrade: (controller, ...rest) => handler.onRequestUpgrade?.(lenient(controller), ...rest),
      onResponseStart: (controller, ...rest) => handler.onResponseStart?.(lenient(controller), ...rest),
      onResponseData(controller, chunk) {
        ahead += chunk.length;
        handler.onResponseData?.(lenient(controller), chunk);
        if (isBehind && ahead >= maxBytesAhead) controller.pause();
      },
      onResponseEnd: (controller, trailers) => handler.onResponseEnd?.(lenient(controller), trailers),
      // Despite the types, there is no controller if the connection failed.
      onResponseError: (controller, error) => handler.onResponseError?.(controller, error),
    });
  });
}

/**
 * A dispatcher that returns files exactly as stored. Some servers send `Content-Encoding: x-gzip` based on an archive's
 * name. fetch would decompress it, which changes the checksum.
 */
export function asStored(dispatcher: Dispatcher): Dispatcher {
  return dispatcher.compose(
    (dispatch) => (options, handler) =>
      dispatch(options, {
        onRequestStart: (controller, context) => handler.onRequestStart?.(controller, context),
        onRequestUpgrade: (controller, ...rest) => handler.onRequestUpgrade?.(controller, ...rest),
        onResponseStart(controller, status, headers, message) {
          const { 'content-encoding': _, ...others } = headers;
          handler.onResponseStart?.(controller, status, others, message);
        },
        onResponseData: (controller, chunk) => handler.onResponseData?.(controller, chunk),
        onResponseEnd: (controller, trailers) => handler.onResponseEnd?.(controller, trailers),
        onResponseError: (controller, error) => handler.onResponseError?.(controller, error),
      }),
  );
}

/** Request headers that prevent compression in transit. */
export const storedHeaders = { 'accept-encoding': 'identity' } as const;
