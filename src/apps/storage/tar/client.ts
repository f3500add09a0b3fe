// The client of the socket that carries a tar stream.
import { once } from 'node:events';
import type { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { errorOf } from '../../../client/agent.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { blockBytes, parseTarMessage, TarFlow, type TarQuery, type TarResult, tarPath } from './messages.ts';

type Link = Pick<Cluster, 'link'>;

/** `use` sends or consumes the stream. The result comes only if both ends have succeeded. */
async function transfer(
  cluster: Link,
  volume: string,
  query: TarQuery,
  use: (flow: TarFlow, ready: Promise<unknown>) => Promise<void>,
  { signal, onCopied }: { readonly signal?: AbortSignal; readonly onCopied?: (bytes: number) => void } = {},
): Promise<TarResult> {
  const socket = await (await cluster.link()).socket(`${tarPath}${volume}?${new URLSearchParams({ ...query })}`);
  const flow = new TarFlow((message) => socket.send(JSON.stringify(message)));
  const result = new Promise<TarResult>((resolve, reject) => {
    socket.on('message', (bytes) => {
      try {
        const message = parseTarMessage(String(bytes));
        if ('failed' in message) reject(new Error(message.failed));
        else if ('done' in message) resolve(message.done);
        else if ('copied' in message) onCopied?.(message.copied);
        else if (!('ready' in message)) flow.receive(message);
      } catch (error) {
        reject(error);
      }
    });
    socket.on('unexpected-response', (_request, reply) => {
      const refuse = (value: unknown): void =>
        reject(new Error(errorOf({ status: reply.statusCode ?? 0, headers: reply.headers, value })));
      text(reply)
        .then(JSON.parse)
        .then(refuse, () => refuse(null));
    });
    socket.on('error', reject);
    if (signal?.aborted) reject(signal.reason);
    signal?.addEventListener('abort', () => reject(signal.reason));
    socket.on('close', (_code, reason) => reject(new Error(String(reason) || 'the connection was lost')));
  });
  try {
    // The first message of an import is `ready`, or else `result` fails.
    const ready = once(socket, 'message').catch(() => result);
    ready.catch(() => {});
    return (await Promise.all([result, use(flow, ready)]))[0];
  } finally {
    flow.stop();
    socket.terminate();
  }
}

export function download(cluster: Link, volume: string, query: Omit<TarQuery, 'direction'>, output: Writable) {
  return transfer(cluster, volume, { ...query, direction: 'export' }, (flow) => pipeline(flow.input, output));
}

export function upload(cluster: Link, volume: string, host: string, input: AsyncIterable<Buffer>) {
  return transfer(cluster, volume, { direction: 'import', host }, async (flow, ready) => {
    await ready;
    await flow.send(input, blockBytes.import);
  });
}

/** An import that the hosts do among themselves. */
export function copy(
  cluster: Link,
  volume: string,
  query: Required<Pick<TarQuery, 'host' | 'from' | 'fromHost'>>,
  signal: AbortSignal,
  onCopied: (bytes: number) => void,
) {
  return transfer(cluster, volume, { ...query, direction: 'import' }, async () => {}, { signal, onCopied });
}
