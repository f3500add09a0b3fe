import { statSync } from 'node:fs';

/** Describes unsafe permissions of a secret file and how to fix them. Returns null if they are safe. */
export function openToAll(file: string): string | null {
  const mode = statSync(file, { throwIfNoEntry: false })?.mode ?? 0;
  if ((mode & 0o007) === 0) return null;
  return `every user of this host can read or change ${file}, and so control the cluster: chmod o= ${file}`;
}

/** Fewer than one in a billion random keys has fewer distinct bytes or byte differences than this. */
const minVariety = 8;

/** Whether somebody may guess the key, because it was typed instead of generated. */
export function isWeakKey(key: Uint8Array): boolean {
  const first = key.subarray(0, 16);
  const steps = first.map((byte, index) => byte - (first[index - 1] ?? 0));
  return new Set(first).size < minVariety || new Set(steps).size < minVariety;
}

const minSecretLength = 16;
const minLetters = 5;

/** Like `isWeakKey`, for a token, which may be any text. */
export function isWeakSecret(secret: string): boolean {
  return secret.length < minSecretLength || new Set(secret).size < minLetters;
}
