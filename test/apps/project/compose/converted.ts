// Converts the Compose files of the project folder, as `deploy` does.
import { execFileSync } from 'node:child_process';
import { composeCandidate } from '../../../../src/apps/project/candidates.ts';
import type { ComposeOptions } from '../../../../src/apps/project/compose/options.ts';
import { convertStack, type Deployed, notDeployed } from '../../../../src/apps/project/compose/project.ts';
import { notesOf } from '../../../../src/apps/project/compose/remarks.ts';
import { errorOf } from '../../../../src/apps/project/manifest/manifest.ts';
import { folder, write } from '../project-folder.ts';

export async function convert(text: string, options: ComposeOptions = {}, deployed: Partial<Deployed> = {}) {
  write({ 'compose.yaml': text });
  const { stack } = (await composeCandidate(folder, options))!;
  const { project, conversion, problems } = convertStack(stack, { ...notDeployed, ...deployed });
  if (project === null) throw errorOf(problems);
  const { manifest } = project;
  const process = (name: string) => manifest.processes.find((each) => each.name === name)!;
  return {
    ...{ stack, project, conversion, manifest, process },
    keys: (name: string) => process(name).keys,
    notes: notesOf(conversion, manifest).join('\n'),
  };
}

/** `services` with one line for each. */
export function services(all: Readonly<Record<string, string>>, rest = ''): string {
  const lines = Object.entries(all).map(
    ([name, keys]) => `  ${name}: {${/image:|build:/.test(keys) ? '' : 'image: app, '}${keys}}\n`,
  );
  return `services:\n${lines.join('')}${rest}`;
}

export function useGit(ignored: string): void {
  write({ '.gitignore': ignored });
  execFileSync('git', ['init', '-q'], { cwd: folder });
}
