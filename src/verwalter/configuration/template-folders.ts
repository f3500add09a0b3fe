import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Lists the folders that contain a render file. These are the valid values of a schedule's `template`. */
export function templateFolders(root: string): string[] {
  const found: string[] = [];
  const walk = (folder: string): void => {
    let names: string[];
    try {
      names = readdirSync(folder).sort();
    } catch {
      return;
    }
    if (names.some((name) => /\.render\.ya?ml$/.test(name))) {
      found.push(folder);
      return;
    }
    for (const name of names) if (statSync(join(folder, name)).isDirectory()) walk(join(folder, name));
  };
  walk(root);
  return found;
}
