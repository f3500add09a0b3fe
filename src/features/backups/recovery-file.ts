// The progress of `stellwerk backups recover`. The file belongs to root, and exists until all apps serve.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../base/json.ts';
import { type Parsed, parse } from '../../base/schema.ts';
import { recoverySchema } from './stored.ts';

export type Recovery = Parsed<typeof recoverySchema>;

export function recoveryFileOf(dataDir: string): string {
  return join(dataDir, 'recovery.json');
}

export function readRecovery(dataDir: string): Recovery | null {
  try {
    return parse(recoverySchema, parseJson(readFileSync(recoveryFileOf(dataDir), 'utf8')));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw new Error(`${recoveryFileOf(dataDir)}: ${(error as Error).message}`);
  }
}
