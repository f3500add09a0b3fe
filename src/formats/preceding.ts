// What hosts of the preceding release, 0.5.0, need from this one during an upgrade. The next release replaces this file.

/** The oldest version that can run beside this one, and to which a host can return before the conversion. */
export const precedingVersion = '0.5';

/** The version that converts the stored state of that one. */
export const convertingVersion = '0.6';

/** In the facts of a host, and in its entry of the state. Without it, version 0.5.0 takes the host for one of 0.2.0. */
export const precedingLevel = { level: 4 } as const;

/** In the list of apps. Without it, the command of 0.5.0 tells its user to upgrade the hosts instead of itself. */
export const precedingView = { ...precedingLevel, outdated: [], earlier: [] } as const;

/** In the greeting of sync. Without it, the command of 0.5.0 tells a user with such a key to upgrade the hosts. */
export function precedingGreeting(keyTypes: readonly string[]): object {
  return { keyTypes };
}
