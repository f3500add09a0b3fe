// The agents log in with a role of their own, because the password of the superuser belongs to the user.
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { agentRole } from './names.ts';

/** All hosts arrive at the same password, so none has to store it. */
export function agentPassword(clusterKey: Uint8Array, volumeId: string): string {
  return createHmac('sha256', clusterKey).update(`postgres role of the volume ${volumeId}`).digest('hex');
}

/** The form in which the server stores a password (RFC 5803). The password itself then reaches no log and no process list. */
function verifierOf(password: string): string {
  const [salt, rounds] = [randomBytes(16), 4_096];
  const salted = pbkdf2Sync(password, salt, rounds, 32, 'sha256');
  const keyOf = (name: string): Buffer => createHmac('sha256', salted).update(name).digest();
  const stored = createHash('sha256').update(keyOf('Client Key')).digest('base64');
  return `SCRAM-SHA-256$${rounds}:${salt.toString('base64')}$${stored}:${keyOf('Server Key').toString('base64')}`;
}

/** Creates or repairs the role. Before the server `serves`, it acts only if commits wait, because a new role would hide an unfinished first start. */
export function roleStatement(password: string, serves: boolean): string {
  return `DO $role$ BEGIN
IF pg_is_in_recovery() OR NOT ${serves} AND current_setting('synchronous_standby_names') = '' THEN RETURN; END IF;
SET LOCAL synchronous_commit = local;
IF to_regrole('${agentRole}') IS NULL THEN CREATE ROLE ${agentRole}; END IF;
ALTER ROLE ${agentRole} LOGIN SUPERUSER REPLICATION VALID UNTIL 'infinity' PASSWORD '${verifierOf(password)}';
END $role$`;
}
