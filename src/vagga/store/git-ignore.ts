import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The main file of a project may be in `.vagga`. */
const rules = '# Written by vagga.\n*\n!/vagga.yaml\n';

/** Creates `.vagga` of a project with a file that hides it from git. Keeps an existing file. */
export function hideFromGit(links: string): void {
  try {
    // The owner of the project could not use a folder that belongs to another user.
    if (statSync(dirname(links)).uid !== process.geteuid?.()) return;
    mkdirSync(links, { recursive: true });
    writeFileSync(join(links, '.gitignore'), rules, { flag: 'wx' });
  } catch {
    // The file exists, or the project is read-only.
  }
}
