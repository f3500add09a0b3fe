import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { baseLibrary, type Library } from '../scheduler/library.ts';
import { includedFiles } from '../scheduler/sources.ts';
import { includedTemplates } from './template-folders.ts';

/**
 * Copies the included scheduler, the modules that the caller has added to the library, and the templates to a
 * configuration folder. Returns their paths, and overwrites nothing.
 */
export function writeDefaults(configDir: string, library: Library): readonly string[] {
  const modules = Object.entries(library.files).filter(([path]) => !(path in baseLibrary.files));
  const files = [...Object.entries(includedFiles(library)), ...modules].map(([path, text]) => ({
    path: join(configDir, 'scheduler', 'v1', path),
    text,
  }));
  const templates = join(configDir, 'templates', 'stellwerk');
  const paths = [...files.map(({ path }) => path), templates];
  const existing = paths.find((path) => existsSync(path));
  if (existing !== undefined) throw new Error(`${existing} exists already; choose another folder`);
  for (const { path, text } of files) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
  cpSync(join(includedTemplates(), 'stellwerk'), templates, { recursive: true });
  return paths;
}
