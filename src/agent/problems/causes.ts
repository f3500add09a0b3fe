// Groups problems by their cause. The list of problems and the notifications use the same groups.
import { groupBy } from '../../base/group-by.ts';
import { bySeverity } from '../../base/severity.ts';
import { causesOf } from './kinds/all.ts';
import type { Problem } from './model/problem.ts';

/** The part that problems and alerts have in common. */
export type Member = Pick<Problem, 'kind' | 'severity' | 'message' | 'host' | 'since' | 'lostHosts' | 'from'> &
  Partial<Pick<Problem, 'app'>>;

export interface Group<T> {
  /** If several hosts report it, this is a copy without a host, and the originals are among the symptoms. */
  readonly cause: T;
  readonly symptoms: readonly T[];
}

/** The same for the problems of an app that belong together. Null: it stands alone. */
export function appGroupOf({ app, kind, host }: Member): string | null {
  if (!app) return null;
  if (causesOf(kind).appFailureRank !== undefined) return app;
  return host === null ? null : `${app} ${kind}`;
}

/** Each member is in exactly one group. */
export function groupByCause<T extends Member>(all: readonly T[]): readonly Group<T>[] {
  const gone = all.filter((each) => causesOf(each.kind).isLoss).sort((a, b) => bySeverity(a, b) || a.since - b.since);
  const lossOf = (member: T): T | undefined => gone.find((loss) => isExplainedByLoss(member, loss));
  const stopped = new Map(
    all.flatMap((each) => {
      const loss = each.app && each.severity !== 'warning' && each.lostHosts ? lossOf(each) : undefined;
      return loss === undefined ? [] : [[each.app, loss] as const];
    }),
  );
  const freezes = all.filter((each) => causesOf(each.kind).explains !== undefined && lossOf(each) === undefined);
  const pathCauses = causesOfPaths(all.filter((each) => (lossOf(each) ?? freezeBehind(each, freezes)) === undefined));
  // A cause, or the name of the group of an app.
  const keyOf = (member: T): T | string =>
    lossOf(member) ??
    pathCauses.get(member) ??
    (causesOf(member.kind).followsOutage ? stopped.get(member.app) : undefined) ??
    freezeBehind(member, freezes) ??
    appGroupOf(member) ??
    (causesOf(member.kind).followsCrashLoop ? all.find((each) => isLoopOn(each, member.host)) : undefined) ??
    member;
  const groups = new Map<T | string, readonly T[]>();
  for (const member of all) {
    const key = keyOf(member);
    groups.set(key, [...(groups.get(key) ?? []), member]);
  }
  return [...groups].map(([key, members]) => {
    const sorted = [...members].sort(byExplanation);
    return typeof key === 'string' ? ofApp(sorted) : { cause: key, symptoms: sorted.filter((each) => each !== key) };
  });
}

/** The blocked paths of one host have one cause. Unless a problem names it, the oldest path to that host stands for it. */
function causesOfPaths<T extends Member>(all: readonly T[]): ReadonlyMap<T, T> {
  const causes = new Map<T, T>();
  const blocked = all.filter(({ from }) => from !== undefined).sort(byExplanation);
  const named = all.filter(({ kind }) => causesOf(kind).blocksPaths).sort(byExplanation);
  for (const path of blocked) {
    const cause = named.find(({ host }) => host === path.host || host === path.from);
    if (cause !== undefined) causes.set(path, cause);
  }
  let left = blocked.filter((each) => !causes.has(each));
  while (left.length > 0) {
    const open = left;
    const pathsOf = (end: string): readonly T[] => open.filter(({ host, from }) => host === end || from === end);
    const ends = new Set(open.flatMap(({ host, from }) => [host ?? '', from ?? '']));
    const [end = ''] = [...ends].sort((a, b) => pathsOf(b).length - pathsOf(a).length);
    const paths = pathsOf(end);
    const cause = paths.find(({ host }) => host === end) ?? paths[0];
    if (cause === undefined) break;
    for (const path of paths) causes.set(path, cause);
    left = open.filter((each) => !causes.has(each));
  }
  return causes;
}

/**
 * A freeze lasts for at most 30 s before the restart, and its effects need about a minute to become problems. Paths are
 * tested every few seconds.
 */
const effects = { beforeMs: 30_000, afterMs: 90_000, pathsAfterMs: 15_000 } as const;

/** The freeze that explains a problem. One that began at another time has another cause. */
function freezeBehind<T extends Member>({ kind, since, host }: T, all: readonly T[]): T | undefined {
  return all.find(
    (each) =>
      causesOf(each.kind).explains?.includes(kind) &&
      // The tunnel and the keeper also serve other hosts, but a router fails only its own requests.
      (each.kind !== 'router-frozen' || each.host === host) &&
      since >= each.since - effects.beforeMs &&
      since <= each.since + (kind === 'path-blocked' ? effects.pathsAfterMs : effects.afterMs),
  );
}

function isExplainedByLoss({ host, app, severity, lostHosts = [] }: Member, loss: Member): boolean {
  // Under a planned absence, the outage of an app would be sent as a mere warning.
  if (loss.severity === 'warning' && app && severity !== 'warning') return false;
  return loss.host !== null && (host === loss.host || lostHosts.includes(loss.host));
}

function isLoopOn({ kind, host, app }: Member, other: string | null): boolean {
  return causesOf(kind).isCrashLoop === true && host === other && !app;
}

function byExplanation(a: Member, b: Member): number {
  const rank = ({ kind }: Member): number => causesOf(kind).appFailureRank ?? Number.MAX_SAFE_INTEGER;
  return (
    bySeverity(a, b) ||
    rank(a) - rank(b) ||
    a.since - b.since ||
    `${a.host} ${a.message}`.localeCompare(`${b.host} ${b.message}`, 'en')
  );
}

function ofApp<T extends Member>(sorted: readonly T[]): Group<T> {
  const [first, ...others] = sorted as readonly [T, ...T[]];
  const isWide = others.some(({ kind, host }) => kind === first.kind && host !== first.host);
  return isWide ? { cause: { ...first, host: null }, symptoms: sorted } : { cause: first, symptoms: others };
}

type Described = Pick<Member, 'kind' | 'message' | 'host' | 'app'>;

/** A line for each distinct symptom, with its hosts. If it repeats the cause, only the hosts are named. */
export function symptomLines(cause: Described, symptoms: readonly Described[]): readonly string[] {
  const keyOf = ({ kind, app, message }: Described): string =>
    causesOf(kind).isPerRouter ? `${kind} ${app}` : message;
  return [...groupBy(symptoms, keyOf)].map(([key, all]) => {
    const hosts = [...new Set(all.flatMap(({ host }) => host ?? []))].sort().join(', ');
    if (key === keyOf(cause)) return `on ${hosts}`;
    return `also${hosts === '' ? '' : ` on ${hosts}`}: ${all[0]?.message}`;
  });
}
