// The shell scripts that `cp` runs in an instance. They keep to what dash, BusyBox and GNU tar have in common, and take
// all paths as arguments.
import type { Found, Place, Surroundings } from './paths.ts';

/** The entries of an archive for `unpackWords`. The mark comes last, because tar accepts an archive that ends early. */
export const archiveNames = { files: 'files', mark: 'complete' } as const;
/** `unpackWords` prints this before it replaces the first file. */
export const placingText = 'placing';

/** The variables of the app must not change what the programs do. GNU tar would read escapes in the names of files. */
const preamble = 'unset CDPATH GZIP; export LC_ALL=C TAR_OPTIONS=--no-unquote';

function words(script: string, ...args: readonly string[]): readonly string[] {
  return ['sh', '-c', `${preamble}\n${script}`, 'cp', ...args];
}

const look = `for each in $1; do command -v "$each" >/dev/null || printf '%s ' "$each"; done
shift
for each; do
  case $each in /*) ;; *) each=./$each ;; esac
  if [ -d "$each" ]; then
    if [ -L "$each" ]; then printf '\\000l'; else printf '\\000d'; fi
    (cd -P "$each" && pwd -P) || exit
  elif [ -e "$each" ] || [ -L "$each" ]; then printf '\\000f'
  else printf '\\000n'; fi
done`;

export function lookWords(
  programs: readonly string[],
  { self, parent, inside }: Readonly<Record<keyof Surroundings, string>>,
): readonly string[] {
  return words(look, programs.join(' '), self, parent, inside);
}

export interface Look {
  /** The programs that the image lacks. */
  readonly missing: readonly string[];
  readonly around: Surroundings;
}

export function readLook(output: string): Look {
  const [missing = '', ...answers] = output.split('\0');
  const [self, parent, inside] = answers.map((answer): Found => {
    if (/^[dl]/.test(answer)) return { kind: 'folder', real: answer.slice(1, -1), isLink: answer.startsWith('l') };
    return { kind: answer === 'f' ? 'file' : 'none' };
  });
  if (!self || !parent || !inside) throw new Error('the shell of the image has given an unexpected answer');
  return { missing: missing.split(' ').filter(Boolean), around: { self, parent, inside } };
}

export function packWords({ folder, name }: Place, followsLink: boolean): readonly string[] {
  const flags = followsLink && name !== null ? '-chf' : '-cf';
  return words(`cd "$1" && exec tar ${flags} - "$2"`, folder, name === null ? '.' : `./${name}`);
}

// A folder below the destination may be another file system. So each entry first moves into a folder beside its target,
// from which the last step is a rename. The signals are those of a client that has gone.
const unpack = `set -e
own=$2 stage=$1/$2
folder() { [ -d "$1" ] && [ ! -L "$1" ]; }
present() { [ -e "$1" ] || [ -L "$1" ]; }
check() {
  for each in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    to=$2/\${each##*/}
    if ! present "$each" || ! present "$to"; then continue; fi
    if folder "$each" && [ -d "$to" ]; then (check "$each" "$to")
    elif folder "$each"; then echo "$to is a file, so a folder cannot take its place" >&2; exit 1
    elif folder "$to"; then echo "$to is a folder, so a file cannot take its place" >&2; exit 1; fi
  done
}
place() {
  near=$2/$own.next
  trap 'rm -rf "$near"' EXIT
  for each in "$1"/* "$1"/.[!.]* "$1"/..?*; do
    name=\${each##*/}
    if folder "$each" && [ -d "$2/$name" ]; then (place "$each" "$2/$name")
    elif present "$each"; then
      [ -d "$near" ] || mkdir -m 700 "$near"
      mv -f "$each" "$near/"
      mv -f "$near/$name" "$2/"
    fi
  done
}
trap '' PIPE
trap 'exit 1' HUP INT TERM
trap 'rm -rf "$stage"' EXIT
mkdir -m 700 "$stage"
cd "$stage"
tar -xpf -
[ -f ${archiveNames.mark} ]
(check ${archiveNames.files} "\${1%/}")
trap '' HUP
echo ${placingText}
(place ${archiveNames.files} "\${1%/}")`;

/** Merges the files of the archive into the folder. `scratch` is a name that it does not contain. */
export function unpackWords(folder: string, scratch: string): readonly string[] {
  return words(unpack, folder, scratch);
}
