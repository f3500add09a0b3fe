import type { Settings } from '../config/settings.ts';

/**
 * Serializes the settings as VAGGA_SETTINGS for a vagga in the capsule, which cannot see the home folder. External
 * volumes get their paths in the capsule. Project-only settings are omitted and read again from the project's file. The
 * project's folder in storage-dir is already chosen.
 */
export function settingsText({
  sharedCache: _,
  storageSubdirFromEnvVar: __,
  externalVolumes,
  ...settings
}: Settings): string {
  const all = {
    ...settings,
    externalVolumes: new Map([...externalVolumes.keys()].map((name) => [name, `/volumes/${name}`] as const)),
  };
  const entries = Object.entries(all).filter(([, value]) => value !== null);
  return JSON.stringify(
    Object.fromEntries(
      entries.map(([key, value]) => [
        key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`),
        value instanceof Map ? Object.fromEntries(value) : value,
      ]),
    ),
  );
}
