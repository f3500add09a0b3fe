export const sudo = '/usr/bin/sudo';

/**
 * Builds a command line that uses sudo(8) if root is `wanted` and we are not root. `path` is the program's location,
 * because sudoers(5) rules match by path. `user` is the account to run as; null means root.
 */
export function asRoot(
  own: readonly [string, ...string[]],
  path: string,
  wanted: boolean,
  user: string | null,
  uid: number = process.getuid?.() ?? 0,
): readonly [string, ...string[]] {
  if (!wanted || uid === 0) return own;
  return [sudo, '-n', ...(user === null ? [] : ['-u', user]), path, ...own.slice(1)];
}
