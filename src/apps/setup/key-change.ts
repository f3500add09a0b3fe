// The steps of `stellwerk keys replace`, and the file in which each host keeps its progress.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { tryParseJson } from '../../base/json.ts';
import { type Parsed, tryParse } from '../../base/schema.ts';
import { readTextFile } from '../../base/text-file.ts';
import { allKeys, keyChangeSchema, keyPhases as phases } from './stored.ts';

export type KeyName = keyof typeof phases;
export type Phase = (typeof phases)[KeyName][number];

export const replaceableKeys: readonly KeyName[] = allKeys;

/** A host that joins gets these. */
const sharedKeys: readonly KeyName[] = ['cluster', 'secrets', 'deploy'];

export function phasesOf(name: KeyName): readonly Phase[] {
  return phases[name];
}

export type KeyChange = Parsed<typeof keyChangeSchema>;

export function keyChangeFile(configDir: string): string {
  return join(configDir, 'key-change.json');
}

/** Null: no change is under way. Throws if the file is damaged. */
export function readKeyChange(configDir: string): KeyChange | null {
  const file = keyChangeFile(configDir);
  if (!existsSync(file)) return null;
  const change = tryParse(keyChangeSchema, tryParseJson(readTextFile(file)));
  if (change !== undefined) return change;
  throw new Error(`${file} is damaged. Delete it, and run "stellwerk keys replace HOST…" again`);
}

/** A host that joins now would miss a step, and the holder of the former cluster key would get the new keys. */
export function barsJoining(change: KeyChange | null): boolean {
  return sharedKeys.some(
    (name) => change?.names.includes(name) && phasesOf(name).some((phase) => !change.done.includes(`${name} ${phase}`)),
  );
}
