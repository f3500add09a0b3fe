import type { AppView } from '../../../src/apps/model/api.ts';
import type { BuildSummary } from '../../../src/features/builder/api.ts';
import { hasFailed, isActive } from './state.ts';

export type Serving = Pick<AppView, 'name' | 'release' | 'since'>;

/** No release may ever follow a failed first build, for example if the name of the app was mistyped. */
const withoutReleaseMs = 24 * 3_600_000;

/** For each app: the build that runs or is next, and its last failure since the serving release. The newest comes first. */
export function notableBuilds(
  builds: readonly BuildSummary[],
  apps: readonly Serving[],
  now: number,
): readonly BuildSummary[] {
  const notable = [...new Set(builds.map(({ app }) => app))].flatMap((name) => {
    const own = builds.filter(({ app }) => app === name);
    const serving = apps.find((app) => app.name === name);
    return [own.findLast(isActive), failureOf(own, serving, now)];
  });
  return builds.filter((build) => notable.includes(build));
}

function failureOf(own: readonly BuildSummary[], app: Serving | undefined, now: number): BuildSummary | undefined {
  // A plan succeeds without a release, and so mends nothing.
  const last = own.find((build) => hasFailed(build) || (build.exit === 0 && build.release !== null));
  if (last === undefined || !hasFailed(last)) return undefined;
  // The cluster completes an update even if its build is lost.
  if (last.release !== null && last.release === app?.release) return undefined;
  return (last.endedMs ?? 0) > (app?.since ?? now - withoutReleaseMs) ? last : undefined;
}
