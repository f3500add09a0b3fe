import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { packageRoot } from '../../native/load.ts';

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

export function includedTemplates(): string {
  return join(packageRoot(), 'templates');
}

/** The folder of a schedule's `template`. A folder in the configuration overrides an included one. */
export function templateFolder(configDir: string, template: string): string {
  const own = join(configDir, 'templates', template);
  return template.startsWith('stellwerk/') && !existsSync(own) ? join(includedTemplates(), template) : own;
}
