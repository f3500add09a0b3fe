import { execFileSync } from 'node:child_process';

export interface Account {
  readonly uid: number;
  /** The primary group. */
  readonly gid: number;
}

function number(words: readonly string[]): number {
  try {
    return Number(
      execFileSync(words[0] ?? '', words.slice(1), { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim(),
    );
  } catch {
    throw new Error(`${words.at(-1)}: there is no such user or group here`);
  }
}

/** Looks up a user by name or number with id(1), which honours nsswitch.conf. Throws if it is unknown. */
export function accountOf(user: string): Account {
  return {
    uid: /^\d+$/.test(user) ? Number(user) : number(['id', '-u', '--', user]),
    gid: number(['id', '-g', '--', user]),
  };
}

/** Looks up a group by name or number with getent(1). Throws if it is unknown. */
export function groupOf(group: string): number {
  if (/^\d+$/.test(group)) return Number(group);
  try {
    const line = execFileSync('getent', ['group', '--', group], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    return Number(line.split(':')[2]);
  } catch {
    throw new Error(`${group}: there is no such group here`);
  }
}
