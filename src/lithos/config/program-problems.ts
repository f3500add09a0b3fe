import type { ConfigProblem } from '../../config/problem.ts';
import { maySearch, resolveInView, type View } from '../../config/view.ts';
import type { LoadedContainer } from './container.ts';
import { hostIdsOf, type Identity } from './identity.ts';
import { innermost } from './mount-points.ts';
import type { MountPlan } from './mounts.ts';

/** Finds problems that would otherwise appear only at start: a missing, non-executable or inaccessible program. */
export function viewProblems(
  container: LoadedContainer,
  { view, unknown }: Pick<MountPlan, 'view' | 'unknown'>,
  identity: Identity,
  mountPoints: Iterable<string>,
): readonly ConfigProblem[] {
  const { executable, workdir, idle, imageMode } = container.value;
  const problems: ConfigProblem[] = [];
  const reason = idle ? null : executableProblem(view, unknown, executable);
  if (reason !== null) problems.push(container.problemAt('executable', reason));
  const folder = resolveInView(view, workdir);
  if (folder.kind === 'refused') problems.push(container.problemAt('workdir', folder.reason));
  else if (folder.kind === 'found' && !folder.stats.isDirectory()) {
    problems.push(container.problemAt('workdir', `${workdir} is not a folder`));
  }
  // The owners on the disk are not those that the container sees.
  if (imageMode) return problems;
  const onTheWay = [executable, workdir, ...mountPoints].map((path) => resolveInView(view, path));
  const told = new Set<string>();
  for (const place of onTheWay) {
    if (place.kind === 'refused') continue;
    for (const each of place.folders) {
      const who = hostIdsOf(identity).find((ids) => !maySearch(each, ids));
      if (who === undefined || told.has(each.path)) continue;
      told.add(each.path);
      const message = `folder ${each.path} of the container (on the host in ${view.root}) may not be searched by uid ${who.uid}, gid ${who.gid}; expected mode a+x`;
      problems.push(container.problemAt('', message));
    }
  }
  return problems;
}

function executableProblem(view: View, unknown: MountPlan['unknown'], executable: string): string | null {
  const program = resolveInView(view, executable);
  if (program.kind === 'refused') return program.reason;
  if (program.kind === 'made') {
    const mayExist = unknown.has(program.mount) || isExecutable(view, innermost(view, program.path) ?? program.mount);
    return mayExist ? null : `${executable} is in ${program.mount}, which is made at the start`;
  }
  if (!program.stats.isFile() || (program.stats.mode & 0o111) === 0) return `${program.path} is not an executable file`;
  if (program.mount === null || isExecutable(view, program.mount)) return null;
  return `${program.path} is in the volume ${program.mount}, from which nothing may be executed; the sandbox's executable-paths can allow it`;
}

function isExecutable(view: View, mount: string): boolean {
  return view.mounts.get(mount)?.exec === true;
}
