// Tells the tree of this host which addresses float, and between which routers.
import { isDeepStrictEqual } from 'node:util';
import { repeater } from '../../base/repeater.ts';
import type { FloatingAddress, FloatingTable } from '../../lithos/floating/api.ts';
import type { RouterHost } from './routers.ts';

export interface FeederOptions {
  readonly id: string;
  /** Null: this agent lacks the knowledge, so the tree keeps what it has. */
  readonly addresses: () => readonly FloatingAddress[] | null;
  readonly routers: () => readonly RouterHost[];
  readonly hasSites: () => boolean;
  readonly put: (table: FloatingTable) => Promise<void>;
  readonly log: (line: string) => void;
}

const noAddresses: FloatingTable = { addresses: [], own: '0.0.0.0', peers: [], port: null, isDrained: false };
/** A tree that could not store the table forgets it at a restart. */
const repeatMs = 10_000;
/** nginx starts with the first site. Checks before that would take the address off all hosts. */
const routerStartMs = 15_000;

export function tableFeeder(options: FeederOptions): { follow(): void; stop(): void } {
  let sent: FloatingTable | null = null;
  let checkFromMs = 0;

  function table(): FloatingTable | null {
    const addresses = options.addresses();
    if (addresses === null || addresses.length === 0) return addresses && noAddresses;
    const all = options.routers();
    const own = all.find(({ id }) => id === options.id);
    if (own === undefined) return null;
    checkFromMs = options.hasSites()
      ? Math.min(checkFromMs, performance.now() + routerStartMs)
      : Number.POSITIVE_INFINITY;
    return {
      addresses,
      own: own.address,
      // A replacement may have got the address of a lost host.
      peers: [...new Set(all.map(({ address }) => address))].filter((address) => address !== own.address).sort(),
      port: performance.now() < checkFromMs ? null : own.port,
      isDrained: own.isDrained,
    };
  }

  const loop = repeater(
    async () => {
      sent = table();
      // Other problems report a tree that is down or old.
      if (sent === noAddresses)
        return options.put(sent).then(
          () => null,
          () => repeatMs,
        );
      if (sent !== null) await options.put(sent);
      return sent && repeatMs;
    },
    (problem) => options.log(`floating addresses: ${problem}`),
  );

  return {
    follow() {
      if (!isDeepStrictEqual(table(), sent)) loop.wake();
    },
    stop: loop.stop,
  };
}
