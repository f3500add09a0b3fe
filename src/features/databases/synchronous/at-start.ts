// The receiver for which commits wait is a setting in the files. So it travels with each snapshot, also to a stage or
// through a restore. The first check after each start does what must be done before clients can connect.
import { receiverName, receiverPattern } from './names.ts';

/**
 * - `never`: the volume has no `durability`, so the check removes the setting.
 * - `guarded`: the check leaves the setting. The agent changes it after the votes of the hosts.
 * - `always`: the check makes commits wait, also before the agent has named a receiver.
 */
export type Waiting = 'never' | 'guarded' | 'always';

export const localCommits = 'synchronous_commit=local';

const isOurs = `current_setting('synchronous_standby_names') ~ '${receiverPattern}'`;

/** Lines for psql. primary.ts explains the new session and the checkpoints. */
export function waitingAtStart(waiting: Waiting): string {
  const reload = "'DO $$ BEGIN PERFORM pg_reload_conf(); END $$'";
  return {
    never: `SELECT 'ALTER SYSTEM RESET synchronous_standby_names', ${reload} WHERE ${isOurs} \\gexec\n`,
    guarded: '',
    always: `SELECT 'ALTER SYSTEM SET synchronous_standby_names = ${receiverName(0)}', ${reload} WHERE NOT ${isOurs} \\gexec
\\connect
DO $$ BEGIN IF NOT ${isOurs} THEN RAISE 'commits do not wait for another host yet'; END IF; END $$;
CHECKPOINT;
CHECKPOINT;
`,
  }[waiting];
}
