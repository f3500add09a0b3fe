// Reads what a host has left of a schedule whose file is missing or damaged.
import { errorText } from '../../base/error-text.ts';
import { loadRecords } from '../render/render-records.ts';
import type { TimeTravel } from '../time-travel/time-travel.ts';
import type { VerwalterOptions } from '../verwalter.ts';
import type { Remains } from './recovery.ts';
import { hasScheduleTraces, loadScheduleCopy } from './storage.ts';

type Log = (line: string) => void;

/** False for a new host. Recordings do not count, because a restore keeps them. */
export function hadSchedule(storageDir: string, log: Log): boolean {
  return hasScheduleTraces(storageDir) || loadRecords(storageDir, log).length > 0;
}

/** Never rejects. */
export async function readRemains(
  { storageDir, peers }: Pick<VerwalterOptions, 'storageDir' | 'peers'>,
  recorder: TimeTravel['recorder'],
  log: Log,
): Promise<Remains> {
  const stored = { copy: loadScheduleCopy(storageDir, log), rendered: loadRecords(storageDir, log) };
  const last = (await recorder.heads()).findLast(({ ok }) => ok);
  const round =
    last &&
    (await recorder.read(last.id).catch((error: unknown) => log(`the last recorded round: ${errorText(error)}`)));
  return { ...stored, round: round ?? null, self: peers.self, hasPeers: peers.members().length > 0 };
}
