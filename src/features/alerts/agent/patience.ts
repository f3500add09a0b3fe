// The sender waits in three cases, so that one cause makes one notification.

import { type Alert, groupIdOf } from '../../../agent/problems/alert.ts';
import { groupByCause } from '../../../agent/problems/causes.ts';
import { causesOf, declarationOf } from '../../../agent/problems/kinds/all.ts';

/** By the id of an alert: the number of a round. */
export interface Patience {
  /** When it began to fire. */
  readonly first: ReadonlyMap<string, number>;
  /** When a lost host, or a cause of blocked paths, last explained it. */
  readonly explained: ReadonlyMap<string, number>;
  /** For delivered alerts of apps: when its condition last held. */
  readonly active: ReadonlyMap<string, number>;
}

export const noPatience: Patience = { first: new Map(), explained: new Map(), active: new Map() };

/** A round takes 5 s. */
const rounds = {
  /** The leader may notice a lost host before the sender does. */
  forCause: 3,
  /** Apps need a moment to recover when their host has returned. */
  afterCause: 12,
  /** The problem of an app passes from host to host when its instances or the leader change. */
  beforeEnd: 6,
} as const;

export interface Seen {
  /** The alerts of all hosts, not grouped. */
  readonly firing: readonly Alert[];
  readonly active: ReadonlySet<string>;
  /** The alerts that receivers consider open. */
  readonly delivered: readonly Alert[];
}

export function patienceAfter(before: Patience, { firing, active, delivered }: Seen, round: number): Patience {
  const symptoms = groupByCause(firing).flatMap((group) => {
    const { isLoss, blocksPaths } = causesOf(group.cause.kind);
    return isLoss || blocksPaths ? group.symptoms : [];
  });
  // Only the leader sees most problems of apps, so their absence means nothing while there is none.
  const isLeaderless = firing.some(({ kind }) => kind === 'no-leader');
  return {
    first: new Map(firing.map(groupIdOf).map((id) => [id, before.first.get(id) ?? round])),
    explained: new Map([
      ...[...before.explained].filter(([, last]) => round - last < rounds.afterCause),
      ...symptoms.map((alert) => [groupIdOf(alert), round] as const),
    ]),
    active: new Map(
      delivered.flatMap(({ id, app }) =>
        app ? [[id, isLeaderless || active.has(id) ? round : (before.active.get(id) ?? round)]] : [],
      ),
    ),
  };
}

/** Whether the start of an alert is not sent yet. */
export function delaysStart({ first, explained }: Patience, { id, kind, lostHosts }: Alert, round: number): boolean {
  const age = round - (first.get(id) ?? round);
  const ownRounds = declarationOf(kind)?.notifyAfterRounds;
  if (ownRounds !== undefined) return age < ownRounds;
  const mayFollow = !causesOf(kind).isCrash && explained.has(id);
  // While the host is lost, its symptoms are not listed anyway.
  const hasReturned = explained.get(id) !== round;
  return (mayFollow && hasReturned) || (lostHosts !== undefined && age < rounds.forCause);
}

/** Whether the end of an alert is not sent yet. */
export function delaysEnd({ active }: Patience, { id, app }: Alert, round: number): boolean {
  return Boolean(app) && round - (active.get(id) ?? round) < rounds.beforeEnd;
}
