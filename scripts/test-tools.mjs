// Where `npm run test:install` puts the programs that Debian lacks.
import { join } from 'node:path';
import { root } from './run.mjs';

export const condaFolder = join(root, 'build', 'conda');

/** Lets the programs that this process starts find them. */
export function useTestTools() {
  process.env.PATH = `${process.env.PATH}:${join(condaFolder, 'bin')}`;
}
