import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Makes `folder` contain exactly these empty files. It removes first, so a full disk leaves no outdated one. */
export function writeMarks(folder: string, names: readonly string[]): void {
  const [wanted, present] = [new Set(names), new Set(readdirSync(folder))];
  for (const name of present) if (!wanted.has(name)) rmSync(join(folder, name));
  for (const name of wanted) if (!present.has(name)) writeFileSync(join(folder, name), '');
}
