import type { Needing } from '../closure.ts';

/** A package entry of an APKINDEX. */
export interface ApkPackage extends Needing {
  readonly version: string;
  /** `Q1` followed by the SHA-1 of the metadata in base64. */
  readonly checksum: string;
  readonly size: number;
  readonly url: string;
  /** If several packages provide a name, the highest priority wins. */
  readonly priority: number;
}

/**
 * Parses the index of `repository` (URL/branch/repo/architecture). Skips entries that lack a name, version or checksum.
 */
export function parseApkIndex(text: string, repository: string): readonly ApkPackage[] {
  return text.split(/\n{2,}/).flatMap((paragraph) => {
    const fields = new Map(paragraph.split('\n').map((line) => [line.slice(0, 2), line.slice(2).trim()] as const));
    const [name = '', version = '', checksum = ''] = ['P:', 'V:', 'C:'].map((key) => fields.get(key));
    if (!/^[A-Za-z0-9][\w.+-]*$/.test(name) || !/^[\w.~+-]+$/.test(version) || !/^Q1[A-Za-z0-9+/]+=*$/.test(checksum)) {
      return [];
    }
    const words = (key: string): readonly string[] => (fields.get(key) ?? '').split(' ').filter((word) => word !== '');
    return [
      {
        name,
        version,
        checksum,
        url: `${repository}/${name}-${version}.apk`,
        // `!name` declares a conflict. The repository's base packages do not conflict.
        depends: words('D:')
          .filter((word) => !word.startsWith('!'))
          .map((word) => [bareName(word)]),
        provides: words('p:').map(bareName),
        size: Number(fields.get('S:')) || 0,
        priority: Number(fields.get('k:')) || 0,
      },
    ];
  });
}

/** Strips the version and the repository tag. */
function bareName(word: string): string {
  return word.replace(/[<>=~@].*$/, '');
}

/** The first package of each name, in order of descending priority. */
export function knownPackages(packages: readonly ApkPackage[]): ReadonlyMap<string, ApkPackage> {
  const known = new Map<string, ApkPackage>();
  for (const each of [...packages].sort((a, b) => b.priority - a.priority)) {
    if (!known.has(each.name)) known.set(each.name, each);
  }
  return known;
}
