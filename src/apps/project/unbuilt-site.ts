// Finds a front end that would be served without its build: the page stays blank, and all sources are public.
import { join } from 'node:path';
import { decodeText } from '../../base/text-file.ts';
import { readRegularFile } from '../../config/load.ts';
import type { Release } from '../model/release.ts';
import { type Manifest, manifestFile } from './manifest/manifest.ts';

type Served = Pick<Release, 'static'>;

/** The project folder in the image. */
const projectRoot = '/work';

export function servesFolder(release: Served | undefined): boolean {
  return Object.values(release?.static ?? {}).includes(projectRoot);
}

/** `serving` is the release that the app has now. An app that is public already must stay deployable. */
export function judgeUnbuiltSite(
  { folder, manifest }: { readonly folder: string; readonly manifest: Manifest },
  release: Served,
  serving: Served | undefined,
): { readonly refusal?: string; readonly warning?: string } {
  const listed = manifest.keys.static;
  const path = Object.keys(release.static).find((each) => release.static[each] === projectRoot && !listed?.has(each));
  if (path === undefined || !hasBuildScript(folder)) return {};
  const advice =
    `Run the build, and name its output in ${manifestFile}: "static: {${path}: dist}". ` +
    `To publish the whole folder on purpose, write "static: {${path}: .}".`;
  const reason = 'package.json has a build script, but this project is deployed without a build.';
  return listed?.size || servesFolder(serving)
    ? { warning: `${reason} The whole folder is public, with its sources. ${advice}` }
    : { refusal: `${reason} The whole folder would be public, with its sources.\n${advice}` };
}

export function hasBuildScript(folder: string): boolean {
  const bytes = readRegularFile(join(folder, 'package.json'));
  if (typeof bytes === 'string') return false;
  const text = decodeText(bytes);
  try {
    return Object.keys(JSON.parse(text)?.scripts ?? {}).some((name) => /^build(?:$|[:-])/.test(name));
  } catch {
    // A syntax error must not publish the sources.
    return /"build[":-]/.test(text);
  }
}
