// Asks the authority when certificates should be renewed. It is loaded on the leader when the first answer is due.
import { readFileSync } from 'node:fs';
import type { Entry } from '../records.ts';
import { AcmeDelay, renewalInfoClient } from './acme.ts';
import type { Ordering } from './order.ts';
import { certificateId, planRenewal } from './renewal.ts';

const unsupportedMs = 6 * 3_600_000;
const afterFailureMs = 3_600_000;

/** Returns for how long the authority should not be asked about any certificate. */
export async function checkRenewals(entries: readonly Entry[], ordering: Ordering): Promise<number> {
  const { rootsFile, files, nowMs } = ordering;
  try {
    const ask = await renewalInfoClient({ ...ordering, roots: rootsFile && readFileSync(rootsFile, 'utf8') });
    if (ask === null) return unsupportedMs;
    for (const entry of entries) {
      const pem = files.read(entry.issued?.digest ?? '');
      const id = pem === null ? null : certificateId(pem);
      const reply = id === null ? { answer: null, waitMs: null } : await ask(id);
      await ordering.save({ ...entry, renewal: planRenewal(entry.renewal, reply, nowMs(), Math.random) });
    }
    return 0;
  } catch (error) {
    if (!ordering.mayContinue()) return 0;
    ordering.log(`certificates: no renewal information: ${(error as Error).message}`);
    return Math.max(afterFailureMs, error instanceof AcmeDelay ? error.waitMs : 0);
  }
}
