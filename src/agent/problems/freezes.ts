import { groupBy } from '../../base/group-by.ts';
import type { DaemonName, FreezeKind } from '../../lithos/daemons/api.ts';
import { declared } from './kinds/all.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

const programs: Readonly<Record<DaemonName, string>> = {
  router: 'The router (nginx)',
  tunnel: 'The tunnel (wireguard-go)',
  keeper: 'The keeper',
};

const reasons: Readonly<Record<FreezeKind, string>> = {
  stopped: 'a signal or a debugger had stopped it',
  hung: 'it no longer reacted to connections',
};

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
