import type { Problem } from '../client/api.ts';

/** The problems of an app, and those that explain one, such as a lost host. */
export function problemsOf(app: string, all: readonly Problem[]): readonly Problem[] {
  return all.filter((problem) => [problem, ...(problem.symptoms ?? [])].some((each) => each.app === app));
}
