import { compareVersions } from './version.ts';

/** The fields of a Packages entry that are needed to create a base root. */
export interface DebPackage {
  readonly name: string;
  readonly version: string;
  readonly architecture: string;
  readonly essential: boolean;
  readonly priority: string;
  /** Each item lists alternatives, one of which is required. Versions are ignored, because a suite is consistent. */
  readonly depends: readonly (readonly string[])[];
  readonly provides: readonly string[];
  readonly url: string;
  readonly size: number;
  readonly sha256: string;
}

/** Parses an index of `mirror`. Skips entries that lack a name, version, file or checksum. */
export function parsePackages(text: string, mirror: string): readonly DebPackage[] {
  const packages: DebPackage[] = [];
  for (const paragraph of text.split('\n\n')) {
    const field = (name: string): string => fieldOf(paragraph, name);
    const [name, version, filename, sha256] = [field('Package'), field('Version'), field('Filename'), field('SHA256')];
    if (name === '' || version === '' || filename === '' || !/^[0-9a-f]{64}$/.test(sha256)) continue;
    packages.push({
      name,
      version,
      sha256,
      url: `${mirror}/${filename}`,
      architecture: field('Architecture'),
      essential: field('Essential') === 'yes',
      priority: field('Priority'),
      depends: [...dependencies(field('Pre-Depends')), ...dependencies(field('Depends'))],
      provides: dependencies(field('Provides')).flat(),
      size: Number(field('Size')) || 0,
    });
  }
  return packages;
}

/** The value of a single-line field. */
function fieldOf(paragraph: string, name: string): string {
  const key = `${name}:`;
  const at = paragraph.startsWith(key) ? 0 : paragraph.indexOf(`\n${key}`) + 1;
  if (at === 0 && !paragraph.startsWith(key)) return '';
  const end = paragraph.indexOf('\n', at);
  return paragraph.slice(at + key.length, end < 0 ? undefined : end).trim();
}

function dependencies(text: string): readonly (readonly string[])[] {
  if (text === '') return [];
  return text.split(',').map((group) =>
    group
      .split('|')
      .map((one) => one.trim().replace(/[\s(:[].*$/s, ''))
      .filter((one) => one !== ''),
  );
}

/** The newest version of each package. */
export function newest(packages: Iterable<DebPackage>): ReadonlyMap<string, DebPackage> {
  const known = new Map<string, DebPackage>();
  for (const found of packages) {
    const other = known.get(found.name);
    if (other === undefined || compareVersions(found.version, other.version) > 0) known.set(found.name, found);
  }
  return known;
}

/** Sorts dependencies before their dependents. A cycle is entered at its first package. */
export function dependenciesFirst(packages: readonly DebPackage[]): readonly DebPackage[] {
  const byName = new Map<string, DebPackage>();
  for (const each of packages) for (const virtual of each.provides) byName.set(virtual, each);
  for (const each of packages) byName.set(each.name, each);
  const order = new Set<DebPackage>();
  const seen = new Set<DebPackage>();
  const visit = (each: DebPackage): void => {
    if (seen.has(each)) return;
    seen.add(each);
    for (const alternatives of each.depends) {
      const needed = alternatives.map((name) => byName.get(name)).find((other) => other !== undefined);
      if (needed !== undefined) visit(needed);
    }
    order.add(each);
  };
  for (const each of packages) visit(each);
  return [...order];
}
