// Selects the problems that `stellwerk status APP` prints.
import type { Problem } from './problem.ts';

/** Leaves out the problems and symptoms of the other apps. Those of hosts and of the cluster may affect any app. */
export function withoutOtherApps(
  problems: readonly Problem[],
  own: string,
  apps: readonly string[],
): readonly Problem[] {
  const isRelevant = ({ app, role }: Problem): boolean => (app ?? apps.find((name) => name === role) ?? own) === own;
  // Agents of version 0.2.0 list no symptoms.
  return problems
    .filter(isRelevant)
    .map(({ symptoms = [], ...problem }) => ({ ...problem, symptoms: symptoms.filter(isRelevant) }));
}
