import type { StreamedBody } from '../../http/answers/written-answer.ts';

/**
 * The number of pieces of large answers (256 KiB each, send-streamed.ts) that are sent in one turn of the event loop.
 * This takes about a millisecond, after which small requests get their turn.
 */
const piecesPerTurn = 4;

/**
 * Sends large bodies in pieces. Bodies that were started first are finished first, so that some of a thousand clients
 * get their answer early, instead of all at the end. A slow reader delays nobody, because it gets the next piece only
 * after it has taken the last one.
 */
export function pace(): (bytes: Buffer) => StreamedBody {
  const begun: (() => void)[] = [];
  const fresh: (() => void)[] = [];
  let isPlanned = false;
  const plan = (): void => {
    if (isPlanned || begun.length + fresh.length === 0) return;
    isPlanned = true;
    setImmediate(() => {
      isPlanned = false;
      for (let piece = 0; piece < piecesPerTurn; piece++) (begun.shift() ?? fresh.shift())?.();
      plan();
    });
  };
  const turn = (queue: (() => void)[]): Promise<void> =>
    new Promise((resolve) => {
      queue.push(resolve);
      plan();
    });
  return (bytes) => ({
    length: bytes.length,
    read: (at, length) => turn(at === 0 ? fresh : begun).then(() => bytes.subarray(at, at + length)),
    close: () => Promise.resolve(),
  });
}
