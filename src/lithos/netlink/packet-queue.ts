// Packets that the kernel keeps until this process lets them go. Constants are from linux/netfilter/nfnetlink_queue.h.
import { attribute, bigEndian, message, valueAt } from './message.ts';
import { listenNetlink } from './socket.ts';

/** Without this process, the kernel discards the packets of a queue. TCP then sends them again. */
export interface PacketQueues {
  /** Call before a rule uses the queue. Throws if another program has it. */
  open(queue: number): void;
  /** Those that have packets. */
  waiting(): readonly number[];
  /** Lets the rules decide again on the oldest packets. */
  release(queue: number, max: number): void;
}

const subsystem = 3;
const types = { config: 2, verdictBatch: 3 } as const;
const configKeys = { command: 1, parameters: 2, length: 3 } as const;
const packetKeys = { header: 1, verdict: 2 } as const;
/** NFQNL_CFG_CMD_BIND */
const bind = Buffer.of(1, 0, 0, 0);
/** NFQNL_COPY_META: the content of packets stays in the kernel. */
const withoutContent = Buffer.of(0, 0, 0, 0, 1);
/** NF_REPEAT */
const repeat = 4;
/** As many as a worker of the router has connections. */
const maxPackets = 8_192;

function request(type: keyof typeof types, queue: number, ...parts: readonly Buffer[]): Buffer {
  return message((subsystem << 8) | types[type], 0, Buffer.of(0, 0), bigEndian(queue, 2), ...parts);
}

export function packetQueues(arrived: () => void): PacketQueues {
  /** The ids of the packets by queue, oldest first. */
  const queues = new Map<number, number[]>();
  const socket = listenNetlink('netfilter', (bodies) => {
    for (const body of bodies) {
      queues.get(body.readUInt16BE(2))?.push(valueAt(body.subarray(4), packetKeys.header).readUInt32BE());
    }
    // This can run within `release`.
    queueMicrotask(arrived);
  });
  return {
    open(queue) {
      if (queues.has(queue)) return;
      const settings = [
        attribute(configKeys.command, bind),
        attribute(configKeys.parameters, withoutContent),
        attribute(configKeys.length, maxPackets),
      ];
      queues.set(queue, []);
      try {
        socket.tell(
          `open packet queue ${queue} (kernel module nfnetlink_queue)`,
          request('config', queue, ...settings),
        );
      } catch (error) {
        queues.delete(queue);
        throw error;
      }
    },
    waiting: () => [...queues].flatMap(([queue, ids]) => (ids.length > 0 ? queue : [])),
    release(queue, max) {
      const last = queues.get(queue)?.splice(0, max).at(-1);
      if (last === undefined) return;
      const verdict = attribute(packetKeys.verdict, Buffer.concat([bigEndian(repeat, 4), bigEndian(last, 4)]));
      // The kernel empties all queues when an interface or a hook is removed.
      socket.tell('release packets', request('verdictBatch', queue, verdict), ['ENOENT']);
    },
  };
}
