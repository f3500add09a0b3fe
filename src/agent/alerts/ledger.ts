import pLimit from 'p-limit';
import { writeDurably } from '../../base/replace-file.ts';
import { presentDelivery } from '../../formats/alert-deliveries.ts';
import { readStoredFile, storedList, textToStore } from '../../formats/stored-file.ts';
import { type Alert, isAlert } from './alert.ts';

/** The last notification about one alert that one receiver has accepted. */
export interface Delivery {
  readonly receiver: string;
  readonly id: string;
  /** Null: resolved. */
  readonly alert: Alert | null;
  /** Milliseconds since the epoch; greater than that of the delivery it replaces, whatever the clock says. */
  readonly at: number;
}

/** The notifications that receivers have accepted. Nodes exchange them, so that a new sender repeats nothing. */
export interface Ledger {
  all(): readonly Delivery[];
  /** Takes the valid entries that are newer than its own. Never rejects. */
  merge(given: unknown): Promise<void>;
}

/** A node that was away for longer may cause a second "resolved". */
const keepResolvedMs = 3_600_000;

/** `file` null: the ledger is not stored. */
export function openLedger(file: string | null, nowMs: () => number, log: (line: string) => void): Ledger {
  const entries = new Map<string, Delivery>();
  const inTurn = pLimit(1);
  const all = (): readonly Delivery[] => [...entries.values()];
  const isExpired = ({ alert, at }: Delivery): boolean => alert === null && nowMs() - at > keepResolvedMs;

  const take = (given: unknown): boolean => {
    let changed = false;
    for (const entry of Array.isArray(given) ? given.filter(isDelivery) : []) {
      const key = `${entry.receiver} ${entry.id}`;
      const old = entries.get(key);
      if (old === undefined ? isExpired(entry) : old.at >= entry.at) continue;
      entries.set(key, entry);
      changed = true;
    }
    for (const [key, entry] of entries) if (isExpired(entry)) entries.delete(key);
    return changed;
  };

  const parse = (bytes: Buffer): readonly unknown[] =>
    storedList('alert-deliveries', JSON.parse(`${bytes}`), 'deliveries').map(presentDelivery);
  if (file !== null) take(readStoredFile(file, parse, log));

  return {
    all,
    async merge(given) {
      if (!take(given) || file === null) return;
      await inTurn(() => writeDurably(file, textToStore('alert-deliveries', { deliveries: all() }))).catch(
        (error: Error) => log(`${file} cannot be written: ${error.message}`),
      );
    },
  };
}

function isDelivery(value: unknown): value is Delivery {
  const { receiver, id, alert, at } = (value ?? {}) as Partial<Delivery>;
  return (
    typeof receiver === 'string' && typeof id === 'string' && Number.isFinite(at) && (alert === null || isAlert(alert))
  );
}
