// Checks out a pushed commit. The repository lies above the project, so that it is in no context of a build.
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join, posix, relative, resolve } from 'node:path';
import { someOf } from '../../../apps/project/image/incomplete.ts';
import { recordNames } from '../../../apps/project/recorded-checkout.ts';
import { UsageError } from '../../../client/exits.ts';
import type { BuildSource } from '../api.ts';
import { taskFolder } from '../folders.ts';
import { keptName } from '../source/unpack.ts';

const ownWay = 'Deploy from a complete checkout instead:  stellwerk deploy --builder cluster';

/** The files that a client sends have a record in its place. */
export function removeRepository(sources: string): void {
  if (!existsSync(join(sources, recordNames.commit))) rmSync(join(sources, '.git'), { recursive: true, force: true });
}

/** Returns the folder of the project, relative to `sources`. */
export function checkOut(sources: string, name: string, source: Extract<BuildSource, { kind: 'commit' }>): string {
  const [top, gitFolder, repository] = [join(sources, name), join(sources, '.git'), taskFolder('repository')];
  const git = (...words: readonly string[]): string => gitIn(top, words);
  // Files from a client have the modes of that computer, which git would keep.
  const isOfGit = existsSync(join(gitFolder, 'HEAD'));
  // An interrupted build may have left locks, or the head of a commit that the repository has dropped.
  rmSync(gitFolder, { recursive: true, force: true });
  for (const other of readdirSync(sources).filter((each) => each !== name))
    rmSync(join(sources, other), { recursive: true });
  mkdirSync(top, { recursive: true });
  for (const entry of isOfGit ? [] : readdirSync(top).filter((each) => each !== keptName))
    rmSync(join(top, entry), { recursive: true });
  chmodSync(top, 0o755);
  git('init', '--quiet', '--template=', `--object-format=${source.commit.length === 40 ? 'sha1' : 'sha256'}`, sources);
  git('config', 'core.worktree', top);
  writeFileSync(join(gitFolder, 'objects/info/alternates'), `${join(repository, 'objects')}\n`);
  if (existsSync(join(repository, 'shallow'))) copyFileSync(join(repository, 'shallow'), join(gitFolder, 'shallow'));
  git('update-ref', '--no-deref', 'HEAD', source.commit);
  // The shallow push of another branch must not hide which commits this one undoes.
  const cuts = existsSync(join(gitFolder, 'shallow')) ? readFileSync(join(gitFolder, 'shallow'), 'latin1') : '';
  const roots = cuts === '' ? [] : git('rev-list', '--max-parents=0', 'HEAD').trim().split('\n');
  if (!roots.some((root) => cuts.includes(root))) rmSync(join(gitFolder, 'shallow'), { force: true });
  // Files with the same content then keep their times, and so their cached digests.
  git('reset', '--quiet', '--mixed');
  git('update-index', '-q', '--ignore-missing', '--refresh');
  git('clean', '--quiet', '-ffdx', `--exclude=${keptName}`);
  git('reset', '--quiet', '--hard');
  mkdirSync(join(gitFolder, 'info'), { recursive: true });
  writeFileSync(join(gitFolder, 'info/exclude'), `${keptName}\n`);

  const folder = posix.join('/', source.folder ?? '');
  if (statSync(join(top, folder), { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(`the commit has no folder ${source.folder}`);
  const refusal = incompleteText(join(top, folder), ['.']);
  if (refusal !== null) throw new Error(refusal);
  return name + folder;
}

/** Why the places of the checkout that a project uses are not complete. Null: they are. */
export function incompleteText(folder: string, places: readonly string[]): string | null {
  const top = gitIn(folder, ['rev-parse', '--show-toplevel']).trim();
  const inside = places
    .map((place) => relative(top, resolve(folder, place)))
    .filter((path) => !/^\.\.(?:\/|$)/.test(path));
  if (inside.length === 0) return null;
  const paths = (...words: readonly string[]): readonly string[] => gitIn(top, words).split('\0').slice(0, -1);
  const isUsed = (path: string): boolean =>
    inside.some((place) => place === '' || `${path}/`.startsWith(`${place}/`) || place.startsWith(`${path}/`));
  const submodules = paths('ls-files', '-z', '--stage')
    .flatMap((line) => /^160000 .*?\t(.*)/s.exec(line)?.[1] ?? [])
    .filter(isUsed);
  if (submodules.length > 0) return `git does not push the content of submodules: ${someOf(submodules)}. ${ownWay}`;
  const pattern = '^version https://git-lfs\\.github\\.com/spec/v1$';
  const pointers = paths('grep', '-z', '-l', '-I', '-e', pattern, '--', ':(attr:filter=lfs)').filter(isUsed);
  return pointers.length === 0
    ? null
    : `the cluster does not store the files of Git LFS: ${someOf(pointers)}. ${ownWay}`;
}

function gitIn(cwd: string, words: readonly string[]): string {
  const { status, stdout, stderr, error } = spawnSync('git', words, { cwd, encoding: 'utf8', maxBuffer: 2 ** 30 });
  // These two report with 1 that nothing matches, or that files differ.
  if (status === 0 || (status === 1 && (words[0] === 'grep' || words[0] === 'update-index'))) return stdout;
  throw new Error(`git ${words[0]} has failed in the checkout of the builder: ${error?.message ?? stderr.trim()}`);
}
