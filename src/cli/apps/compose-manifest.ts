// `stellwerk init --print` in a Compose project.

import { settingsLines } from '../../apps/deployment/plan-text.ts';
import { equivalentSettings, remainingSteps } from '../../apps/project/compose/equivalent.ts';
import { convertStack, notDeployed } from '../../apps/project/compose/project.ts';
import { notesOf, planSettings } from '../../apps/project/compose/remarks.ts';
import type { Stack } from '../../apps/project/compose/stack.ts';
import { errorOf, manifestFile } from '../../apps/project/manifest/manifest.ts';
import { formatProblem } from '../../config/problem.ts';

/** A stellwerk.yaml with the meaning of the Compose files. Throws a ManifestError. */
export function manifestLines(stack: Stack): readonly string[] {
  const { project, conversion, problems } = convertStack(stack, notDeployed, true);
  if (project === null) throw errorOf(problems);
  const { manifest } = project;
  const steps = remainingSteps(manifest);
  const comments = [
    `The ${manifestFile} that is equivalent to ${stack.loaded.files.join(' and ')}.`,
    ...problems.map(formatProblem),
    ...conversion.warnings,
    ...notesOf(conversion, manifest),
    ...(steps.length > 0
      ? ['It has no sealed values. Set them with "stellwerk secrets set":', ...steps.map((step) => `  ${step}`)]
      : []),
  ];
  return [
    ...comments.flatMap((text) => text.split('\n')).map((line) => `# ${line}`),
    ...settingsLines(planSettings(equivalentSettings(stack.name, manifest), conversion, manifest)),
  ];
}
