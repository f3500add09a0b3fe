// Finds build steps whose result can be older than the project's files.

import { statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { decodeText } from '../../../base/decode-text.ts';
import { readRegularFile } from '../../../config/load.ts';
import { isBelow } from '../../../config/paths.ts';
import { stepTitle } from '../../../vagga/build/step-title.ts';
import type { ProjectWrite } from '../../../vagga/build/stored.ts';
import type { Container } from '../../../vagga/config/container.ts';
import { projectPath } from '../../../vagga/config/project-file.ts';
import { containerOfStep } from '../../../vagga/config/references.ts';
import type { Step } from '../../../vagga/config/steps.ts';
import { someOf } from '../image/incomplete.ts';
import { type ProjectView, scriptReads } from './script-reads.ts';

/** They list dependencies, so a version that has only these does not cover the sources. */
const packageList =
  /(?:^|\/)(?:package(?:-lock)?\.json|requirements.*\.txt|go\.(?:mod|sum)|Gemfile|.*\.(?:lock|toml))$/;
const maxScriptBytes = 65_536;

export function projectView(folder: string): ProjectView {
  const sizeOf = (path: string): number | null => {
    try {
      return statSync(join(folder, path)).size;
    } catch {
      return null;
    }
  };
  return {
    exists: (path) => sizeOf(path) !== null,
    scriptAt(path) {
      const bytes = (sizeOf(path) ?? 0) > maxScriptBytes ? '' : readRegularFile(join(folder, path));
      const text = typeof bytes === 'string' ? '' : decodeText(bytes);
      return path.endsWith('.sh') || /^#!.*sh\b/.test(text) ? text : null;
    },
  };
}

export interface Recipes {
  readonly containers: ReadonlyMap<string, Container>;
  readonly project: ProjectView;
  writesOf(container: string): readonly ProjectWrite[];
}

/** Warnings for the steps of a container, and of those that it is built from. */
export function staleSteps(name: string, recipes: Recipes): readonly string[] {
  const warnings = new Set<string>();
  const commandAdvice = 'a command of vagga.yaml, and name that as "build-command" in stellwerk.yaml';
  /** Returns the paths in the version of the container. */
  const visit = (container: string): readonly string[] => {
    const hashed: string[] = [];
    for (const step of recipes.containers.get(container)?.setup ?? []) {
      const base = containerOfStep(step);
      hashed.push(...(base === null ? hashedBy(step) : visit(base)));
      const title = stepTitle(step);
      const subject = `The step "${title}" of container ${container}`;
      const written = recipes.writesOf(container).find((each) => each.step === title)?.paths ?? [];
      const missed = readsOf(step, recipes.project).filter((path) => !isCovered(path, hashed));
      if (written.length > 0) {
        warnings.add(
          `${subject} wrote ${someOf(written)} into the project. It does not run for each release, ` +
            `so its output can be stale or missing. Move it to ${commandAdvice}.`,
        );
      } else if (missed.length > 0) {
        const what = missed.includes('') ? 'the files of the project' : someOf(missed);
        warnings.add(
          `${subject} uses ${what}, but does not run again after a change. ` +
            `Add "!Depends PATH" before it for each input. Or move it to ${commandAdvice}.`,
        );
      }
    }
    return hashed;
  };
  visit(name);
  return [...warnings];
}

function readsOf({ tag, value }: Step, project: ProjectView): readonly string[] {
  if (tag === 'RunAs') return scriptReads(value.script, value.workDir, project);
  if (tag === 'Cmd') return scriptReads(value.join(' '), '.', project);
  return tag === 'Sh' ? scriptReads(value, '.', project) : [];
}

function hashedBy({ tag, value }: Step): readonly string[] {
  const inProject = (...paths: readonly string[]): readonly string[] =>
    paths.flatMap((each) => projectPath(each) ?? []);
  const inFolder = (folder: string, ...names: readonly string[]) =>
    inProject(...names.map((each) => posix.join(folder, each)));
  switch (tag) {
    case 'Depends':
      return inProject(value.path);
    case 'Copy':
      return inProject(value.source);
    case 'Py2Requirements':
    case 'Py3Requirements':
      return inProject(value);
    case 'NpmDependencies':
      return inProject(value.file);
    case 'NpmCi':
      return inFolder(value.dir, 'package.json', 'package-lock.json');
    case 'YarnDependencies':
      return inFolder(value.dir, 'package.json', 'yarn.lock');
    case 'GemBundle':
      return inProject(value.gemfile);
    case 'ComposerDependencies':
      return inFolder(value.workingDir ?? '.', 'composer.json', 'composer.lock');
    default:
      return [];
  }
}

/** A folder counts as covered if the user has named sources in it. */
function isCovered(path: string, hashed: readonly string[]): boolean {
  return hashed.some(
    (each) => isBelow(`/${path}`, `/${each}`) || (isBelow(`/${each}`, `/${path}`) && !packageList.test(each)),
  );
}
