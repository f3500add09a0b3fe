// With index.php at the top of a project, Apache runs its PHP files, and would send all others as they are.
import { someOf } from '../image/incomplete.ts';
import { privateFiles } from '../private-files.ts';
import type { Files } from './files.ts';
import type { Lines } from './recipe.ts';

/** Patterns for the names of files, which both Apache and JavaScript understand. */
const privateNames = [
  // Settings and keys.
  String.raw`^\.|\.(env|ini|conf|cfg|properties|neon|toml|pem|key|p12|pfx|jks|tfstate|tfvars)(\.(dist|example|sample|local|prod|production))?$|^id_(rsa|dsa|ecdsa|ed25519)$`,
  String.raw`(^|[._-])(config|conf|settings|parameters|secrets?|credentials?|passwords?|database|auth|service-?account|compose)([._-].*)?\.(json|ya?ml)$`,
  // Data, logs and copies.
  String.raw`\.(sql|dump|db|db3|sqlite3?|rdb|log)(-wal|-shm|-journal|\.\d+)?(\.(gz|bz2|xz|zst|zip))?$|^error_log$|\.(bak|old|orig|save|swp)$|~$`,
  // Source code that Apache does not run, and lists of packages.
  String.raw`\.(inc|phtml|twig|sh|py|rb|phar|lock)$|\.php\.(dist|txt|example|sample)$|^(composer|installed|package|package-lock)\.json$|^Procfile$`,
];
const hiddenFolder = String.raw`/\.(?!well-known/)[^/]*/`;

/** Paths without a file stay open, because a front controller may answer them. The rules of .htaccess still apply. */
export const denials: Lines = [
  '# Private files. To serve one, write into .htaccess: <Files NAME>, Require all granted, </Files>.',
  ...privateNames.flatMap((pattern) => [
    `<FilesMatch "(?i)${pattern}">`,
    '  AuthMerging And',
    '  Require expr ! -f %{REQUEST_FILENAME}',
    '</FilesMatch>',
  ]),
  `<DirectoryMatch "${hiddenFolder}">`,
  '  Require all denied',
  '</DirectoryMatch>',
];

function isDenied(path: string): boolean {
  const name = path.replace(/.*\//, '');
  return new RegExp(hiddenFolder).test(`/${path}`) || privateNames.some((each) => new RegExp(each, 'i').test(name));
}

export function publicNote(files: Files): string {
  const named = privateFiles(files).filter((path) => !path.endsWith('.php') && !isDenied(path));
  return (
    'Apache refuses hidden files, settings, databases, dumps and logs by their names. All other files of the project are public' +
    `${named.length > 0 ? `, among them ${someOf(named)}` : ''}. To limit this, move index.php into the folder public.`
  );
}
