// Finds a replacement for a schedule file that is missing or damaged. An older schedule could bring back a removed app,
// or start a program on an outdated volume. So only a source that is as new as the lost file counts.
import { isDeepStrictEqual } from 'node:util';
import { hashJson } from '../../base/canonical-json.ts';
import { isObject, type JsonObject } from '../../base/json.ts';
import type { Policy } from '../policy.ts';
import type { RecordedRound } from '../recording/recorded-round.ts';
import type { RoleRecord } from '../render/plan.ts';
import { nameInSchedule, rolesOfNode } from '../render/variables.ts';
import type { Schedule } from './schedule.ts';

/** What a host still has. */
export interface Remains {
  readonly copy: Schedule | null;
  /** The last successful round that this host has led. */
  readonly round: Pick<RecordedRound, 'timestamp' | 'input' | 'output'> | null;
  readonly rendered: readonly Pick<RoleRecord, 'role' | 'variables'>[];
  readonly self: { readonly id: string; readonly hostname: string };
  readonly hasPeers: boolean;
}

export interface Recovered {
  readonly schedule: Schedule;
  readonly source: 'its second copy' | 'the last recorded round';
}

export function recoverSchedule(remains: Remains, policy: Pick<Policy, 'dropped' | 'keep'>): Recovered | null {
  const { copy, round, self } = remains;
  const fromCopy = copy && ({ schedule: copy, source: 'its second copy' } as const);
  if (!round?.output) return fromCopy;
  const { timestamp, input } = round;
  const parents = Array.isArray(input.parents) ? input.parents.filter(isObject) : [];
  const output = policy.keep(parents, round.output);
  // A copy that is older than the last round is not as new as the lost file.
  if (copy && (copy.timestamp >= timestamp || [output, ...parents].some((data) => hashJson(data) === copy.hash)))
    return fromCopy;
  // Another host may have led since.
  if (remains.hasPeers || Object.keys(isObject(input.peers) ? input.peers : {}).length > 0) return null;
  // A recording does not say whether the guard has held the output, or whether later rounds were not recorded.
  const candidates = policy.dropped(parents, round.output).length > 0 ? [...parents.slice(0, 1), output] : [output];
  const data = candidates.find((each) => isRendered(each, remains));
  if (data === undefined) return null;
  return { schedule: { timestamp, hash: hashJson(data), origin: self.id, data }, source: 'the last recorded round' };
}

function isRendered(data: JsonObject, { rendered, self }: Remains): boolean {
  const roles = [...rolesOfNode(data, nameInSchedule(data, self))];
  return isDeepStrictEqual(
    new Map(roles.map(([role, variables]) => [role, hashJson(variables)])),
    new Map(rendered.map(({ role, variables }) => [role, hashJson(variables)])),
  );
}
