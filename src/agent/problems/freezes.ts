import { groupBy } from '../../base/group-by.ts';
import type { DaemonName, FreezeKind } from '../../lithos/daemons/api.ts';
import type { NodeFacts } from './facts.ts';
import { causesOf, declared } from './kinds/all.ts';
import type { Finding, Problem } from './problem.ts';

const programs: Readonly<Record<DaemonName, string>> = {
  router: 'The router (nginx)',
  tunnel: 'The tunnel (wireguard-go)',
  keeper: 'The keeper of the volumes',
};

const reasons: Readonly<Record<FreezeKind, string>> = {
  stopped: 'a signal or a debugger had stopped it',
  hung: 'it no longer reacted to connections',
};

/** A freeze lasts for at most 30 s before the restart, and its effects need about a minute to become problems. */
const effects = { beforeMs: 30_000, afterMs: 90_000 } as const;

/** One finding for each daemon that the tree has recently restarted. */
export function freezeFindings({ tree }: Pick<NodeFacts, 'tree'>): readonly Finding[] {
  const freezes = tree.kind === 'answers' ? (tree.freezes ?? []) : [];
  return [...groupBy(freezes, ({ daemon }) => daemon).values()].flatMap((all) =>
    all.slice(-1).map(({ daemon, kind, atMs }) => ({
      ...declared(`${daemon}-frozen`),
      message: `${programs[daemon]} was frozen and has been restarted${all.length > 1 ? ` ${all.length} times` : ''}: ${reasons[kind]}`,
      sinceMs: atMs,
    })),
  );
}

/** The freeze that explains a problem. One that began at another time has another cause. */
export function freezeBehind<T extends Pick<Problem, 'kind' | 'since' | 'host'>>(
  { kind, since, host }: T,
  all: readonly T[],
): T | undefined {
  return all.find(
    (each) =>
      causesOf(each.kind).explains?.includes(kind) &&
      // The tunnel and the keeper also serve other hosts, but a router fails only its own requests.
      (each.kind !== 'router-frozen' || each.host === host) &&
      since >= each.since - effects.beforeMs &&
      since <= each.since + effects.afterMs,
  );
}
