// A drill is a recovered cluster whose original may still run. A shared record marks it, so the mark outlasts restarts
// and reaches the hosts that join.
import { drillRecord, type Records } from './records.ts';

/** Undefined: the cluster is no drill. */
export function drillOf(records: Pick<Records, 'all'>): Origin | undefined {
  return drillRecord.read(records.all('backups').get('drill')) ?? undefined;
}

export const drillText =
  'This cluster is a drill. It makes no backups, runs no jobs, sends no notifications or logs, and orders no certificates. Its apps reach no outside service.';

/** The recovery with which a cluster began. */
export type Origin = {
  /** The id of the lost cluster. */
  readonly cluster: string;
  /** The id of the backup of its state. */
  readonly backup: string;
  /** When it was recovered. */
  readonly atMs: number;
  /** The time that the operator has asked for. */
  readonly untilMs?: number;
  /** How far the logs of databases were replayed. Default: `untilMs`. */
  readonly instantMs?: number;
};
