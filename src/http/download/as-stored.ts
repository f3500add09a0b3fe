import type { Dispatcher } from 'undici';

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
          // fetch prefers a list of raw headers to the parsed ones.
          controller.rawHeaders = others;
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
