import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { isPlaceholderScheduler } from '../../formats/placeholder-scheduler.ts';

export function hasOwnScheduler(configDir: string): boolean {
  const file = fileOf(configDir);
  return existsSync(file) && !isPlaceholderScheduler(readFileSync(file));
}

/** Keeps a scheduler that was edited. Returns whether it removed one. */
export function removeFirstScheduler(configDir: string): boolean {
  if (!existsSync(fileOf(configDir)) || hasOwnScheduler(configDir)) return false;
  rmSync(fileOf(configDir));
  return true;
}

function fileOf(configDir: string): string {
  return join(configDir, 'scheduler', 'v1', 'main.lua');
}
