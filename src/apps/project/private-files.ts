// Finds the files in a served folder that were probably not meant for visitors.
import { posix } from 'node:path';
import type { Item } from './image/tree.ts';
import { bundle, programParts, programSigns, serverParts } from './program-signs.ts';
import { type Files, listedFiles } from './starter/files.ts';

/**
 * Those of the files in a folder of the image that the user has not agreed to publish at `urlPath`. A changed file needs new
 * consent, because it may have got a password. Those in `editable` count only if they are new.
 */
export type Unpublished = (
  urlPath: string,
  folder: string,
  paths: readonly string[],
  itemAt: (path: string) => Item | undefined,
  editable: readonly string[],
) => Promise<readonly string[]>;

/** The image of a generated site has its files here. */
export const siteFolder = '/site';

/** Parts of names, as patterns that Apache also understands. The first four are extensions. */
export const privateWords = {
  keyStores: String.raw`p12|pfx|jks|tfstate(?:\.[^/]+)?|tfvars(?:\.json)?`,
  keys: 'pem|key|p8|ppk',
  settings: 'ini|conf|config|cfg|properties',
  data: 'db|sqlite3?|rdb|dump|bak|log',
  sshKeys: 'id_(?:rsa|dsa|ecdsa|ed25519)',
  topics: 'config|conf|settings|appsettings|secrets?|credentials?|passwords?|database|service-?account',
} as const;
const { keyStores, keys, settings, data, sshKeys, topics } = privateWords;

/** No site needs these. */
const secret = new RegExp(
  String.raw`(?:^|/)(?:\.env(?:\.(?!example$|sample$|template$|dist$)[^/]+)?|\.htpasswd|\.netrc|\.pgpass|[^/]+\.(?:${keyStores})|${sshKeys}|secrets?\.(?:ya?ml|toml)|(?:backup|dump)[^/]*\.sql(?:\.\w+)?)$`,
);
/** Other formats have these extensions too, so the content decides. */
const secretTexts = [
  [new RegExp(String.raw`\.(?:${keys})$`, 'i'), /PRIVATE KEY-----|^PuTTY-User-Key/],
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
/** A site may have these for its scripts or as downloads, so they count only beside a program. */
const suspects = [
  new RegExp(String.raw`(?:^|[/._-])(?:${topics})(?:[._-][^/]*)?\.(?:json|ya?ml|toml|ini|php|py|rb|[cm]?js|txt)$`, 'i'),
  /(?:^|\/)(?:config|secrets?)\/[^/]+\.(?:json|ya?ml|toml|ini|php|py|rb|[cm]?js)$/i,
  /(?:^|\/)(?:(?:docker-)?compose[^/]*\.ya?ml|\.npmrc)$|(?<!example|sample|template)\.env$/,
  new RegExp(String.raw`\.(?:${settings}|${data}|sql(?:\.\w+)?)$`, 'i'),
];

/** The package lists and lock files among the signs of a program. */
const packageList =
  /(?:^|\/)(?:package\.(?:json5?|yaml)|pnpm-workspace\.yaml|(?:composer|deno)\.jsonc?|Gemfile|Pipfile|requirements(?:\/\w+)?\.txt|(?:pyproject|Cargo|gleam)\.toml|go\.(?:mod|work)|pom\.xml|(?:build|settings)\.gradle(?:\.kts)?|mix\.exs|(?:pubspec|stack)\.yaml|shard\.yml|build\.sbt|project\.clj|deps\.edn|dune-project|cpanfile|Package\.swift|[^/]+\.(?:lock|[cf]sproj|slnx?|cabal|nimble))$/;
const toolScript =
  /\.sh$|(?:^|\/)(?:(?:scripts|tools)\/.+|(?:build|deploy|release|publish|generate)(?:[._-][^/]*)?)\.(?:[cm]?[jt]s|py|rb|pl)$/;
/** `suspects` lacks these, because each shell script beside a program is private. */
const shellSettings =
  /(?:^|[/._-])(?:config|conf|settings|secrets?|credentials?|passwords?|env|vars)(?:[._-][^/]*)?\.sh$/i;
/** The usual names of servers, for a search without content. */
const serverName =
  /^(?:[^/]+\/)?(?:server\.(?:[cm]?[jt]s|py|rb|go)|(?:app|main|bot|[aw]sgi)\.py|app\.rb|config\.ru|main\.go)$/;

/** Limits the search in a large site. */
const maxEntries = 5_000;

/** Paths within the folder. Keys and configuration come before the files that show a program. Empty for a plain site. */
export function privateFiles(files: Files): readonly string[] {
  return privateBeside(files, programSigns(files));
}

function privateBeside(files: Files, signs: readonly string[]): readonly string[] {
  const paths = pathsIn(files);
  const secrets = [
    ...paths.filter((path) => secret.test(path)),
    ...[...secretTexts, ...hiddenKeys].flatMap(([name, text]) =>
      paths.filter((path) => name.test(path) && text.test(files.text(path))),
    ),
  ];
  const beside = signs.length === 0 ? [] : paths.filter(isSuspect);
  return [...new Set([...secrets, ...beside, ...signs, ...programParts(files, signs, paths)])];
}

function isSuspect(path: string): boolean {
  return !bundle.test(path) && suspects.some((pattern) => pattern.test(path));
}

/** The package lists and tool scripts among the private files `found`. They change in the ordinary work on a site. */
export function editableAmong(files: Files, found: readonly string[]): readonly string[] {
  const ofServer = serverParts(files, found);
  const isTool = (path: string): boolean =>
    toolScript.test(path) && !ofServer.has(path) && !isSuspect(path) && !shellSettings.test(path);
  return found.filter((path) => packageList.test(path) || isTool(path));
}

/**
 * For a folder whose content is not at hand. Certificates and textures have some of these names too, and plain sites have
 * package lists.
 */
export function probablyPrivate(paths: readonly string[]): readonly string[] {
  const files = listedFiles(paths, () => '');
  const searched = pathsIn(files);
  const signs = [...programSigns(files), ...searched.filter((path) => serverName.test(path))];
  const found = privateBeside(files, signs);
  const named = paths.filter((path) => secretTexts.some(([name]) => name.test(path)));
  const hasPackages = files.list('.').some((name) => packageList.test(name));
  return [...new Set([...named, ...found, ...(hasPackages ? searched.filter(isSuspect) : [])])];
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
