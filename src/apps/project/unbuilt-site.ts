// Finds a project that would be published as it is, with its source code and its config files.
import { errorText } from '../../base/error-text.ts';
import type { Release } from '../model/release.ts';
import { someOf } from './image/incomplete.ts';
import type { Item } from './image/tree.ts';
import { matchesIn } from './kind-rules.ts';
import { type Manifest, manifestFile } from './manifest/manifest.ts';
import { privateFiles } from './private-files.ts';
import { hasBuildScript, programSigns } from './program-signs.ts';
import { type Files, filesIn } from './starter/files.ts';

type Served = Pick<Release, 'static'>;

/** The project folder in the image. */
const projectRoot = '/work';

const maxNamed = 10;

export interface SiteFacts {
  readonly folder: string;
  readonly manifest: Manifest;
  /** Undefined: this file of the project is not in the release. */
  sentAs(path: string): Item | undefined;
}

/** Null: the site may be published. That an earlier release has published the same files is no reason. */
export async function unbuiltSiteRefusal(
  { folder, manifest, sentAs }: SiteFacts,
  release: Served,
  serving: Served | null | undefined,
): Promise<string | null> {
  const listed = manifest.keys.static;
  const path = Object.keys(release.static).find((each) => release.static[each] === projectRoot && !listed?.has(each));
  if (path === undefined) return null;
  const files = filesIn(folder);
  const signs = programSigns(files);
  const sent = privateFiles(files).filter(sentAs);
  // With `files`, the user may have left out the program and its settings. Otherwise, a file that git ignores shows it too.
  if (sent.length === 0 && (signs.length === 0 || manifest.keys.files !== null)) return null;
  const leftOut = [...(manifest.keys.files ?? []), ...sent.slice(0, maxNamed).map((each) => `!${each}`)];
  // No search finds all files of a program, so a list of them would promise too much.
  const orWithout = signs.length > 0 || sent.length > maxNamed ? '' : `   or   files: ${JSON.stringify(leftOut)}`;
  const reason =
    signs.length === 0
      ? `The site contains private files: ${someOf(sent)}.`
      : signs[0] === 'package.json' && hasBuildScript(files)
        ? 'package.json has a build script, but this project is deployed without a build.'
        : `${someOf(signs)} ${signs.length === 1 ? 'shows' : 'show'} a program, but because of index.html the project counts as a static site.`;
  const advice = [
    ...(signs.length === 0 ? [] : [await howToRun(files, manifest, signs).catch(errorText)]),
    `To publish only a part, name it in ${manifestFile}:  static: {${path}: dist}${orWithout}`,
    `To publish the whole folder on purpose, write:  static: {${path}: .}`,
  ].join('\n');
  const effect =
    Object.values(serving?.static ?? {}).includes(projectRoot) && sent.length > 0
      ? `This deployment would publish ${someOf(sent)}.`
      : 'The whole folder would be public, with its sources.';
  return `${reason} ${effect}\n${advice}`;
}

async function howToRun(files: Files, manifest: Manifest, signs: readonly string[]): Promise<string> {
  const [{ gapOf }, { starterFor }] = await Promise.all([
    import('./starter/languages.ts'),
    import('./starter/starter.ts'),
  ]);
  const { rule, file } = matchesIn(files)[0] ?? {};
  if (rule?.kind === 'compose') return `To run the program, write into ${manifestFile}:  compose: {files: ${file}}`;
  const writeBuild = `write into ${manifestFile}${manifest.keys.static ? ', in place of static' : ''}:  build: .`;
  if (rule?.kind === 'dockerfile' || starterFor(files) !== null) return `To build and run it, ${writeBuild}`;
  const folder = signs.map((each) => /^(.+)\/[^/]+$/.exec(each)?.[1]).find(Boolean);
  return (
    gapOf(files) ??
    (folder === undefined
      ? 'To run the program, add a Dockerfile, or the list of its packages; see "stellwerk init --help".'
      : `To run the program, add a Dockerfile, or deploy it from its own folder:  cd ${folder} && stellwerk deploy`)
  );
}
