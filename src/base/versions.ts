// Compares versions of Stellwerk.

/** Positive if `a` is newer. A version with a tag, such as 1.0.0~rc1, precedes the one without. */
export function compareVersions(a: string, b: string): number {
  const [first, second] = [partsOf(a), partsOf(b)];
  const index = first.findIndex((part, at) => part !== second[at]);
  const [one = '', other = ''] = [first[index], second[index]];
  return Number(one > other) - Number(one < other);
}

/** Pads the numbers, so that texts compare like versions. localeCompare() would load the collation tables of ICU. */
function partsOf(version: string): readonly [string, string] {
  const [numbers = '', tag = 'z'] = version.replace(/\d+/g, (digits) => digits.padStart(10, '0')).split(/[~-]/);
  return [numbers, tag];
}

/** `1.2` of `1.2.3`. Undefined: the text is no version, as in a program that runs without a bundle. */
export function minorOf(version: string | undefined): string | undefined {
  return /^\d+\.\d+(?=\.\d)/.exec(version ?? '')?.[0];
}

/** Says which of the two to upgrade. Null: they have the same minor version, or one is unknown. */
export function versionMismatch(command: string, host: string | undefined): string | null {
  const [own, other] = [minorOf(command), minorOf(host)];
  if (own === undefined || other === undefined || own === other) return null;
  const fix =
    compareVersions(own, other) > 0
      ? `Upgrade the hosts with "stellwerk hosts upgrade HOST…", or use a command of version ${other}`
      : `Upgrade this command to version ${other}`;
  return `this command has version ${command}, but the host has ${host}. ${fix}`;
}

/** Whether `version` precedes all versions with this minor number. An unknown one does not. */
export function isBefore(version: string, minor: string): boolean {
  return compareVersions(minorOf(version) ?? minor, minor) < 0;
}

export function newest(versions: readonly string[]): string | undefined {
  return versions.toSorted(compareVersions).at(-1);
}
