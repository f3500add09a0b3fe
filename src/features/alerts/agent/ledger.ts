import pLimit from 'p-limit';
import { writeDurably } from '../../../base/replace-file.ts';
import type { Delivery } from '../messages.ts';
import { ledgerFile } from '../stored.ts';

/** The notifications that receivers have accepted. Nodes exchange them, so that a new sender repeats nothing. */
export interface Ledger {
  all(): readonly Delivery[];
  /** Takes the entries that are newer than its own. Never rejects. */
  merge(given: readonly Delivery[]): Promise<void>;
}

/** A node that was away for longer may cause a second "resolved". */
const keepResolvedMs = 3_600_000;

/** `file` null: the ledger is not stored. */
export function openLedger(file: string | null, nowMs: () => number, log: (line: string) => void): Ledger {
  const entries = new Map<string, Delivery>();
  const inTurn = pLimit(1);
  const all = (): readonly Delivery[] => [...entries.values()];
  const isExpired = ({ alert, at }: Delivery): boolean => alert === null && nowMs() - at > keepResolvedMs;

  const take = (given: readonly Delivery[]): boolean => {
    let changed = false;
    for (const entry of given) {
      const key = `${entry.receiver} ${entry.id}`;
      const old = entries.get(key);
      if (old === undefined ? isExpired(entry) : old.at >= entry.at) continue;
      entries.set(key, entry);
      changed = true;
    }
    for (const [key, entry] of entries) if (isExpired(entry)) entries.delete(key);
    return changed;
  };

  if (file !== null) take(ledgerFile.read(file, log)?.deliveries ?? []);

  return {
    all,
    async merge(given) {
      if (!take(given) || file === null) return;
      await inTurn(() => writeDurably(file, ledgerFile.text({ deliveries: all() }))).catch((error: Error) =>
        log(`${file} cannot be written: ${error.message}`),
      );
    },
  };
}
