import type { Json } from '../../base/json.ts';
import { clockToleranceMs } from '../../http/access/cluster-auth.ts';
import type { Answer, BodyOf } from '../../http/endpoint.ts';
import { type InvitationRecord, invitationRecords } from './records.ts';
import { newName } from './text.ts';

export const validMs = 3_600_000;
/** Records are never fully deleted. Once this many exist, the names of expired invitations are reused. */
const maxNames = 32;
const maxValid = 200;

/** The name for a new invitation; null if too many are valid. `random` returns a random element. */
export function freeName(
  records: ReadonlyMap<string, Json>,
  nowMs: number,
  random: <T>(list: readonly T[]) => T | undefined,
): string | null {
  const ended = [...records].filter(([, value]) => (invitationRecords.read(value)?.expires ?? 0) <= nowMs);
  if (records.size - ended.length >= maxValid) return null;
  if (records.size >= maxNames) {
    const again = random(ended);
    if (again !== undefined) return again[0];
  }
  for (;;) {
    const name = newName();
    if (!records.has(name)) return name;
  }
}

/** A host that has proved that it knows the invitation. */
export type Candidate = BodyOf<'POST /v1/peer/admit'>['host'];

export interface KnownHost {
  readonly id: string;
  readonly hostname: string;
  readonly alive: boolean;
}

export type Verdict = Answer<'POST /v1/peer/admit'>;

/**
 * Whether the host may join. One that has already used the invitation may do so again, because it may not have received
 * the answer.
 */
export function admit(record: InvitationRecord, host: Candidate, known: readonly KnownHost[], nowMs: number): Verdict {
  const again = 'Print a new one on a host of the cluster: stellwerk hosts invite';
  if (record.expires <= nowMs) return refused(410, `this invitation has expired. ${again}`);
  const alive = known.filter((each) => each.alive);
  const twin = alive.find(({ id, hostname }) => id === host.machineId && hostname !== host.hostname);
  if (twin !== undefined) {
    return refused(
      409,
      `${twin.hostname} has the same /etc/machine-id as this host, as copies of one disk do. Give this host its own: rm /etc/machine-id && systemd-machine-id-setup`,
    );
  }
  if (alive.some(({ id, hostname }) => id !== host.machineId && hostname === host.hostname)) {
    return refused(
      409,
      `the cluster already has a host with the name ${host.hostname}. Give this host another name: hostnamectl set-hostname NAME`,
    );
  }
  if (record.hosts.includes(host.machineId)) return { kind: 'admitted', record };
  if (record.hosts.length >= record.uses) {
    const count = record.uses === 1 ? 'another host' : `${record.uses} hosts`;
    return refused(410, `this invitation was already used by ${count}. ${again}`);
  }
  return { kind: 'admitted', record: { ...record, hosts: [...record.hosts, host.machineId] } };
}

/** Returns null if the clocks are close enough. With more skew, agents would reject each other's requests. */
export function clockProblem(theirsMs: number, oursMs: number, ourName: string): string | null {
  const difference = theirsMs - oursMs;
  if (Math.abs(difference) <= clockToleranceMs) return null;
  const seconds = Math.round(Math.abs(difference) / 1000);
  return `the clock of this host is ${seconds} s ${difference > 0 ? 'ahead of' : 'behind'} the clock of ${ourName}; at most ${clockToleranceMs / 1000} s are possible. Synchronise both: timedatectl set-ntp true`;
}

function refused(status: 409 | 410, error: string): Verdict {
  return { kind: 'refused', status, error };
}
