import { createHash } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/** SHA-256 of the scheduler that earlier versions of `stellwerk setup` wrote. It starts nothing, so it would block apps. */
const placeholder = '50424f6318a87161a016107ef42c340f8c3d207b0708c918e16eccb06e6c3ff8';

export function hasOwnScheduler(configDir: string): boolean {
  const file = fileOf(configDir);
  return existsSync(file) && createHash('sha256').update(readFileSync(file)).digest('hex') !== placeholder;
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
