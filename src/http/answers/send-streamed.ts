import type { Response } from '../backends/backend.ts';
import type { StreamedBody } from './written-answer.ts';

const chunkBytes = 256 * 1024;

/**
 * Sends a body in chunks, each after the client has accepted the previous one. A client that accepts nothing for
 * `limitMs` is disconnected. Resolves when everything is sent or the client has disconnected. Does not close the body.
 */
export async function sendStreamed(
  res: Response,
  body: StreamedBody,
  onAborted: (listener: () => void) => void,
  limitMs: number,
): Promise<void> {
  let gone = false;
  let wake = (): void => {};
  onAborted(() => {
    gone = true;
    wake();
  });
  for (let at = 0; ;) {
    const chunk = await body.read(at, Math.min(chunkBytes, body.length - at)).catch(() => Buffer.alloc(0));
    if (gone) return;
    // The file was truncated or the disk failed. As the length was already sent, only closing the connection can signal
    // that.
    if (chunk.length === 0) {
      res.close();
      return;
    }
    const sent = await new Promise<'more' | 'end'>((resolve) => {
      const timer = setTimeout(() => res.close(), limitMs);
      const settle = (how: 'more' | 'end'): void => {
        clearTimeout(timer);
        resolve(how);
      };
      wake = () => settle('end');
      res.cork(() => {
        const start = res.getWriteOffset();
        const [ok, done] = res.tryEnd(chunk, body.length);
        if (done) return settle('end');
        if (ok) return settle('more');
        res.onWritable((offset) => {
          const [taken, ended] = res.tryEnd(chunk.subarray(offset - start), body.length);
          if (ended) settle('end');
          else if (taken) settle('more');
          return taken;
        });
      });
    });
    if (sent === 'end') return;
    at += chunk.length;
  }
}
