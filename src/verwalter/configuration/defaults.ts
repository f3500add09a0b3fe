import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { includedScheduler, library } from '../scheduler/library.ts';
import { includedTemplates } from './template-folders.ts';

/** Copies the included scheduler and templates to a configuration folder, and returns their paths. Overwrites nothing. */
export function writeDefaults(configDir: string): readonly string[] {
  const modules = Object.entries(library).filter(([path]) => path.startsWith('stellwerk/apps'));
  const files = [['main.lua', includedScheduler] as const, ...modules].map(([path, text]) => ({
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
