// Joins an export and an import within the cluster, so that the files of a volume do not pass through the client.
import { errorText } from '../../../base/error-text.ts';
import type { StreamClient } from '../../../http/route.ts';
import { blockBytes, parseTarMessage, TarFlow, type TarMessage, type TarResult } from './messages.ts';

/** Begins an export or an import, which sends its messages to `post`. */
export type Transfer = (post: (text: string) => void) => StreamClient;

const progressBytes = 4 * 1024 * 1024;

function attach(begin: Transfer) {
  let client: StreamClient | undefined;
  let onReady = (): void => {};
  const ready = new Promise<void>((resolve) => {
    onReady = resolve;
  });
  const flow = new TarFlow((message) => client?.receive(JSON.stringify(message)));
  const result = new Promise<TarResult>((resolve, reject) => {
    client = begin((text) => {
      try {
        const message = parseTarMessage(text);
        if ('failed' in message) reject(new Error(message.failed));
        else if ('done' in message) resolve(message.done);
        else if ('ready' in message) onReady();
        else flow.receive(message);
      } catch (error) {
        reject(error);
      }
    });
  });
  function leave(): void {
    flow.stop();
    client?.leave();
  }
  return { flow, ready, result, leave };
}

/** The result has the snapshot of the target, and the time of the source. Nothing is kept if the client leaves early. */
export function copyTransfer(source: Transfer, target: Transfer, post: (message: TarMessage) => void): StreamClient {
  const [from, to] = [attach(source), attach(target)];
  let isOver = false;
  function leave(): void {
    if (!isOver) for (const each of [from, to]) each.leave();
    isOver = true;
  }
  function end(message: TarMessage): void {
    if (!isOver) post(message);
    leave();
  }
  async function* counted(): AsyncGenerator<Buffer> {
    let [copied, told] = [0, 0];
    for await (const chunk of from.flow.input as AsyncIterable<Buffer>) {
      copied += chunk.length;
      if (copied - told >= progressBytes) {
        told = copied;
        post({ copied });
      }
      yield chunk;
    }
    post({ copied });
  }
  Promise.all([from.result, to.result, to.ready.then(() => to.flow.send(counted(), blockBytes.import))]).then(
    ([{ atMs }, { snapshot }]) => end({ done: { snapshot, atMs } }),
    (error) => end({ failed: errorText(error) }),
  );
  return { receive() {}, leave };
}
