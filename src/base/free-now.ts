import { MessageChannel, type MessagePort } from 'node:worker_threads';

let closedPort: MessagePort | undefined;

/** Does not wait for a collection. A closed port drops what it gets. ArrayBuffer.transfer() would also take the pool of Buffer. */
export function freeNow(memories: readonly ArrayBufferLike[]): void {
  if (closedPort === undefined) {
    closedPort = new MessageChannel().port1;
    closedPort.close();
  }
  closedPort.postMessage(null, memories as ArrayBuffer[]);
}
