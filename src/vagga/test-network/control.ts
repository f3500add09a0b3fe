import { createServer, type Socket } from 'node:net';
import type { PacketFilter } from '../../native/container.ts';
import { isFailure, type NativeFailure } from '../../native/container.ts';
import { exitCodes } from '../base/exit-codes.ts';
import { bridgeFilter, decide, filterOf, initialState, type NetworkState, type Node } from './partition.ts';

const sunPathBytes = 108; // unix(7)
/**
 * An abstract socket, so only processes in the bridge's network can connect. The client is native/network/main.cc. The
 * name is padded to full length, as that client does.
 */
const controlSocket = '\0vagga-network'.padEnd(sunPathBytes, '\0');
const maxBytes = 1 << 20;

/** Null: the network of the bridge. */
export type Apply = (node: Node | null, filter: PacketFilter) => true | NativeFailure;

/** Keeps the state of the nodes and answers `vagga _network …`. */
export function networkControl(nodes: readonly Node[], apply: Apply): (words: readonly string[]) => string {
  let state = initialState(nodes);
  return ([builtIn, ...words]) => {
    if (builtIn !== '_network') {
      return answer(exitCodes.launcher, `vagga: inside a !BridgeCommand there is only vagga _network\n`);
    }
    const decision = decide(nodes, state, words);
    switch (decision.kind) {
      case 'text':
        return answer(exitCodes.ok, decision.text);
      case 'refused':
        return answer(exitCodes.arguments, `vagga: ${decision.problem}\n`);
      case 'run':
        return `enter ${decision.node.ip} ${decision.skip}\n`;
      case 'change': {
        const problem = change(nodes, state, decision.state, apply);
        if (problem !== null) return answer(exitCodes.failed, `vagga: ${problem}\n`);
        state = decision.state;
        return answer(exitCodes.ok, '');
      }
      default:
        return decision satisfies never;
    }
  };
}

function answer(code: number, text: string): string {
  return `exit ${code}\n${text}`;
}

/** Changes the filters of all networks. After a failure, rolls back as far as the kernel allows. */
function change(nodes: readonly Node[], before: NetworkState, after: NetworkState, apply: Apply): string | null {
  const write = (node: Node | null, state: NetworkState): true | NativeFailure =>
    apply(node, node === null ? bridgeFilter(nodes, state) : filterOf(nodes, state, node.name));
  const changed: (Node | null)[] = [];
  for (const node of [null, ...nodes]) {
    const done = write(node, after);
    if (isFailure(done)) {
      for (const each of changed) write(each, before);
      const absent = ['EOPNOTSUPP', 'EPROTONOSUPPORT', 'EAFNOSUPPORT', 'ENOENT'].includes(done.code);
      const hint = absent ? '; the kernel has no nf_tables (modprobe nf_tables)' : '';
      return `${node === null ? 'bridge' : `node ${node.name}`}: ${done.message}${hint}`;
    }
    changed.push(node);
  }
  return null;
}

/** A request is a sequence of NUL-terminated words. Request and response each extend to the end of the stream. */
export function serveControl(
  answerTo: (words: readonly string[]) => string,
  ready: (problem: string | null) => void,
): void {
  const server = createServer({ allowHalfOpen: true }, (socket: Socket) => {
    const parts: Buffer[] = [];
    let size = 0;
    socket.on('error', () => socket.destroy());
    socket.on('data', (part) => {
      size += part.length;
      if (size > maxBytes) socket.destroy();
      else parts.push(part);
    });
    socket.on('end', () => {
      const text = Buffer.concat(parts).toString();
      socket.end(answerTo(text.split('\0').slice(0, -1)));
    });
  });
  server.on('error', (error) => ready(error.message));
  server.listen(controlSocket, () => ready(null));
}
