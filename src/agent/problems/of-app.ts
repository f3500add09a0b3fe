// Selects the problems that `stellwerk status APP` prints.
import type { Problem } from './model/problem.ts';

/** Leaves out the problems and symptoms of the other apps. Those of hosts and of the cluster may affect any app. */
export function withoutOtherApps(
  problems: readonly Problem[],
  own: string,
  apps: readonly string[],
): readonly Problem[] {
  const isRelevant = ({ app, role }: Problem): boolean => (app ?? apps.find((name) => name === role) ?? own) === own;
  return problems
    .filter(isRelevant)
    .map(({ symptoms, ...problem }) => ({ ...problem, symptoms: symptoms.filter(isRelevant) }));
}

export interface SortedProblems {
  /** Includes the problems of hosts that have a symptom in the app. */
  readonly own: readonly Problem[];
  readonly cluster: readonly Problem[];
  /** The number of problems of other apps. */
  readonly others: number;
}

export function sortedFor(name: string, problems: readonly Problem[], apps: readonly string[]): SortedProblems {
  const shown = withoutOtherApps(problems, name, apps);
  const isOwn = (problem: Problem): boolean =>
    [problem, ...problem.symptoms].some(({ app, role }) => (app ?? role) === name);
  return {
    own: shown.filter(isOwn),
    cluster: shown.filter((problem) => !isOwn(problem)),
    others: problems.length - shown.length,
  };
}
