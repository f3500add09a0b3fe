import { expect } from 'vitest';
import { procfileOf } from '../../../../src/apps/project/starter/procfile.ts';
import { commandIn, type Language, present } from '../../../../src/apps/project/starter/recipe.ts';
import { filesOf, type Project } from './project.ts';

/** The decisions of one language for a folder of a repository. */
export function recipesOf(language: Language) {
  const decide = (repository: Project, folder: string) => {
    const files = filesOf(repository, folder);
    return language(files, procfileOf(files));
  };
  return {
    recipe(repository: Project, folder = '.') {
      const result = decide(repository, folder);
      if (result === null || 'gap' in result) return expect.fail(`there is no recipe: ${result?.gap}`);
      const lines = present(result.dockerfile);
      const said = present(result.notes ?? []).join('\n');
      return { ...result, lines, dockerfile: lines.join('\n'), command: commandIn(lines), said };
    },
    gap(repository: Project, folder = '.'): string {
      const result = decide(repository, folder);
      return result !== null && 'gap' in result ? result.gap : expect.fail('there is no gap');
    },
  };
}
