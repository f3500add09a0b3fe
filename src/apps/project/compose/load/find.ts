import { isFile } from '../../../../base/is-file.ts';
import { join } from '../../../../base/local-path.ts';

/** In the order in which Compose tries them. */
export const composeFileNames: readonly string[] = [
  'compose.yaml',
  'compose.yml',
  'docker-compose.yml',
  'docker-compose.yaml',
];

const overrideNames = [
  'compose.override.yml',
  'compose.override.yaml',
  'docker-compose.override.yml',
  'docker-compose.override.yaml',
];

/** Returns the names of the files that Compose reads by default: the main file, then its override file, if any. */
export function composeFilesIn(folder: string): readonly string[] {
  const first = (names: readonly string[]): string[] => names.filter((name) => isFile(join(folder, name))).slice(0, 1);
  const main = first(composeFileNames);
  return main.length === 0 ? [] : [...main, ...first(overrideNames)];
}
