import { randomBytes } from 'node:crypto';
import { chmodSync, chownSync, existsSync, statSync } from 'node:fs';
import { replaceFile } from '../../../base/replace-file.ts';
import { readTextFile } from '../../../base/text-file.ts';
import { readKeys, secretProblems } from '../../../features/access/identity.ts';
import { readTokens } from '../../../http/access/token.ts';

/** Root can write it, and the agent can read it. */
const mode = 0o640;

/** The keys of the file, or null if there is none. Throws if somebody could read or guess them. */
export function existingKeys(file: string): readonly Buffer[] | null {
  if (!existsSync(file)) return null;
  const keys = readKeys(file);
  refuse(secretProblems({ clusterKeyFile: file }, keys, []));
  return keys;
}

export function newKey(): string {
  return randomBytes(32).toString('hex');
}

export function newToken(): string {
  return randomBytes(20).toString('hex');
}

export function writeKeys(file: string, keys: readonly string[], group: number): void {
  writeSecret(file, keys.map((key) => `${key}\n`).join(''), group);
}

/**
 * Makes sure that the file has the token of an administrator, which the commands on this host use. Keeps the tokens that
 * are there. Returns whether it wrote one.
 */
export function ensureAdminToken(file: string, name: string, group: number): boolean {
  const text = existsSync(file) ? readTextFile(file) : '';
  const tokens = text.trim() === '' ? [] : readTokens(text, file);
  if (tokens.length > 0) refuse(secretProblems({ tokenFile: file }, [], tokens));
  if (tokens.some(({ role }) => role === 'admin')) return false;
  const before = text === '' || text.endsWith('\n') ? text : `${text}\n`;
  writeSecret(file, `${before}${name} admin ${newToken()}\n`, group);
  return true;
}

/** Corrects the group and mode of a file that was written by an interrupted setup. */
export function letAgentRead(file: string, group: number): void {
  const { uid, gid, mode: its } = statSync(file);
  if (uid !== 0 || (gid === group && (its & 0o040) !== 0)) return;
  chownSync(file, 0, group);
  chmodSync(file, mode);
}

export function writeSecret(file: string, text: string, group: number): void {
  replaceFile(file, text, { mode: 0o600, durable: true });
  letAgentRead(file, group);
}

function refuse(problems: readonly string[]): void {
  if (problems.length > 0) throw new Error(problems.join('\n'));
}
