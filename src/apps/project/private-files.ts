// Finds the files in a served folder that were probably not meant for visitors.
import { posix } from 'node:path';
import type { Item } from './image/tree.ts';
import { programParts, programSigns } from './program-signs.ts';
import { type Files, listedFiles } from './starter/files.ts';

/**
 * Those of the files in a folder of the image that are new to visitors, or have changed. Null: the app does not serve that
 * folder. An app that is public already must stay deployable, but must not publish more: any of these files may get a password.
 */
export type Unpublished = (
  folder: string,
  paths: readonly string[],
  itemAt: (path: string) => Item | undefined,
) => Promise<readonly string[] | null>;

/** The image of a generated site has its files here. */
export const siteFolder = '/site';

/** No site needs these. */
const secret =
  /(?:^|\/)(?:\.env(?:\.(?!example$|sample$|template$|dist$)[^/]+)?|\.htpasswd|\.netrc|\.pgpass|[^/]+\.(?:p12|pfx|jks|tfstate(?:\.[^/]+)?|tfvars(?:\.json)?)|id_(?:rsa|dsa|ecdsa|ed25519)|secrets?\.(?:ya?ml|toml)|(?:backup|dump)[^/]*\.sql(?:\.\w+)?)$/;
/** Other formats have these extensions too, so the content decides. */
const secretTexts = [
  [/\.(?:pem|key|p8|ppk)$/i, /PRIVATE KEY-----|^PuTTY-User-Key/],
  [
    /(?<!example|sample|template)\.env(?:\.(?:bak|old|orig|save))?$|(?:^|\/)env\.(?:prod\w*|local)$/i,
    /^[ \t]*(?:export )?[A-Za-z_]\w* ?=/m,
  ],
] as const;
/** Most files with these names are harmless. They are read last, because a router limits what it reads. */
const hiddenKeys = [
  [/(?:^|\/)[^./]+(?:\.(?:txt|bak|old))?$/, /^-----BEGIN [A-Z ]*PRIVATE KEY-----/],
  [/^(?:[^/]+\/)?[^/]+\.json$/, /"private_key": *"-----BEGIN/],
] as const;
/** The name of a bundle is that of a page, such as Settings, and a hash. Unlike a word, a hash has a digit or a capital within. */
const bundle = /(?:^|\/)(?:assets|static|_next|_app|_astro)\/.*[.-](?=[\w-]+[\dA-Z]|\d)[\w-]{8,}\.js$/;
/** A site may have these for its scripts or as downloads, so they count only beside a program. */
const suspects = [
  /(?:^|[/._-])(?:config|conf|settings|appsettings|secrets?|credentials?|passwords?|database|service-?account)(?:[._-][^/]*)?\.(?:json|ya?ml|toml|ini|php|py|rb|[cm]?js|txt)$/i,
  /(?:^|\/)(?:config|secrets?)\/[^/]+\.(?:json|ya?ml|toml|ini|php|py|rb|[cm]?js)$/i,
  /(?:^|\/)(?:(?:docker-)?compose[^/]*\.ya?ml|\.npmrc)$|(?<!example|sample|template)\.env$/,
  /\.(?:ini|conf|config|cfg|properties|db|sqlite3?|rdb|dump|bak|log|sql(?:\.\w+)?)$/i,
];

/** Limits the search in a large site. */
const maxEntries = 5_000;

/** Paths within the folder. Keys and configuration come before the files that show a program. Empty for a plain site. */
export function privateFiles(files: Files): readonly string[] {
  const [signs, paths] = [programSigns(files), pathsIn(files)];
  const secrets = [
    ...paths.filter((path) => secret.test(path)),
    ...[...secretTexts, ...hiddenKeys].flatMap(([name, text]) =>
      paths.filter((path) => name.test(path) && text.test(files.text(path))),
    ),
  ];
  const beside =
    signs.length === 0
      ? []
      : paths.filter((path) => !bundle.test(path) && suspects.some((pattern) => pattern.test(path)));
  return [...new Set([...secrets, ...beside, ...signs, ...programParts(files, signs, paths)])];
}

/** For a folder whose content is not at hand. Certificates and textures have some of these names too. */
export function probablyPrivate(paths: readonly string[]): readonly string[] {
  const named = paths.filter((path) => secretTexts.some(([name]) => name.test(path)));
  return [...new Set([...named, ...privateFiles(listedFiles(paths, () => ''))])];
}

/** The upper folders come first. */
function pathsIn(files: Files): readonly string[] {
  const paths = [...files.list('.')];
  const found: string[] = [];
  for (let index = 0; index < Math.min(paths.length, maxEntries); index++) {
    const path = paths[index] ?? '';
    if (['node_modules', 'vendor'].includes(posix.basename(path))) continue;
    const names = files.list(path);
    if (names.length === 0) found.push(path);
    for (const name of names.slice(0, maxEntries)) paths.push(`${path}/${name}`);
  }
  return found;
}
