// The steps of `stellwerk keys replace`, and the file in which each host keeps its progress.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isObject, tryParseJson } from '../../base/json.ts';
import { readTextFile } from '../../base/text-file.ts';

/**
 * A key file is a list: the first key signs or seals, and all are accepted. All hosts complete one phase before any begins the
 * next, so they always understand each other. `convert` brings the shared records to the first key.
 *
 * The cluster key comes first, because its holder could obtain the others. The former `secrets.key` is never dropped, because
 * releases cannot change and have values that are sealed for it.
 */
const phases = {
  cluster: ['accept', 'use', 'drop'],
  secrets: ['accept', 'use', 'convert'],
  deploy: ['accept', 'use', 'convert', 'drop'],
  tokens: ['use'],
  tunnel: ['use'],
  backups: ['use', 'convert', 'drop'],
} as const;

export type KeyName = keyof typeof phases;
export type Phase = (typeof phases)[KeyName][number];
export type KeyStep = `${KeyName} ${Phase}`;

export const replaceableKeys = Object.keys(phases) as readonly KeyName[];

/** A host that joins gets these. */
const sharedKeys: readonly KeyName[] = ['cluster', 'secrets', 'deploy'];

export function phasesOf(name: KeyName): readonly Phase[] {
  return phases[name];
}

export interface KeyChange {
  /** Identifies the command that may continue. A later command takes the change over. */
  readonly owner: string;
  /** Milliseconds since the epoch. */
  readonly began: number;
  readonly names: readonly KeyName[];
  /** The new keys that are the same for all hosts, as far as this host has received them. */
  readonly keys: Readonly<Partial<Record<KeyName, string>>>;
  readonly done: readonly KeyStep[];
}

export function keyChangeFile(configDir: string): string {
  return join(configDir, 'key-change.json');
}

/** Null: no change is under way. Throws if the file is damaged. */
export function readKeyChange(configDir: string): KeyChange | null {
  const file = keyChangeFile(configDir);
  if (!existsSync(file)) return null;
  const value = tryParseJson(readTextFile(file));
  if (isObject(value) && Array.isArray(value.names) && Array.isArray(value.done) && isObject(value.keys))
    return value as unknown as KeyChange;
  throw new Error(`${file} is damaged. Delete it, and run "stellwerk keys replace HOST…" again`);
}

/** A host that joins now would miss a step, and the holder of the former cluster key would get the new keys. */
export function barsJoining(change: KeyChange | null): boolean {
  return sharedKeys.some(
    (name) => change?.names.includes(name) && phasesOf(name).some((phase) => !change.done.includes(`${name} ${phase}`)),
  );
}
