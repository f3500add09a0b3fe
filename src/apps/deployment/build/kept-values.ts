// Uses the values that the cluster has in place of the env files that this machine lacks.

import type { Project } from '../../project/locate.ts';
import type { KeptValue } from '../../project/manifest/manifest.ts';

function valueFor({ manifest }: Project, text: string): KeptValue | undefined {
  return manifest.processes.find(({ sealed }) => sealed?.kept?.has(text))?.sealed?.kept?.get(text);
}

/** The sealed value of the serving release for which the text stands. */
export function keptValue(project: Project, text: string): string | undefined {
  const found = valueFor(project, text);
  return found !== undefined && 'sealed' in found ? found.sealed : undefined;
}

/** Names the values that neither this machine nor the cluster has. The settings of a stage may have replaced some. */
export function lackingValues(app: string, project: Project): string | null {
  const texts = project.manifest.processes.flatMap(({ sealed }) => [
    ...[...(sealed?.environ.values() ?? [])].map(({ value }) => value),
    ...(sealed?.words.values() ?? []),
    ...[...(sealed?.files.values() ?? [])].map((bytes) => Buffer.from(bytes).toString('base64')),
  ]);
  const lines = texts.flatMap((text) => {
    const found = valueFor(project, text);
    if (found === undefined || 'sealed' in found) return [];
    const { refusal, variable } = found;
    return variable === undefined
      ? refusal
      : `${refusal} Or store the whole value:  stellwerk secrets set ${app} ${variable}`;
  });
  return lines.length === 0 ? null : [...new Set(lines)].join('\n');
}
