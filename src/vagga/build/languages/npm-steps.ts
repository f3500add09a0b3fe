import { existsSync, lstatSync, readdirSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { StepOf } from '../../config/steps.ts';
import { npmDependencyList } from '../../version/node-packages.ts';
import { readNpmLock } from '../../version/npm-lock.ts';
import type { BuildJob, BuildState } from '../job.ts';
import { ensureFolder, pathInRoot } from '../root-path.ts';
import {
  dependencySpecs,
  isDefaultYarn,
  type Link,
  lockedFolder,
  modulesFolder,
  npmCiWords,
  npmInstall,
  npmNeeds,
  npmSurroundings,
  topModules,
  yarnFolder,
  yarnInstall,
  yarnLinks,
  yarnPackage,
  yarnSurroundings,
} from './npm.ts';
import { insideProject, programInside, provide, run, used, warn } from './workshop.ts';

/** !NpmInstall */
export function npmPackages(job: BuildJob, state: BuildState, specs: readonly string[]): Promise<BuildState> {
  return install(job, state, specs, '/work');
}

/** !NpmDependencies */
export function npmDependenciesStep(
  job: BuildJob,
  state: BuildState,
  step: StepOf<'NpmDependencies'>,
): Promise<BuildState> {
  const dependencies = npmDependencyList(job.project, step);
  if ('kind' in dependencies) throw new Error(dependencies.reason);
  // Folders that a package.json names are relative to it.
  return install(job, state, dependencySpecs(dependencies), dirname(insideProject(step.file)));
}

async function install(
  job: BuildJob,
  before: BuildState,
  specs: readonly string[],
  folder: string,
): Promise<BuildState> {
  const { npm } = before.languages.settings;
  const state = await provide(job, before, npmNeeds(npm, specs));
  if (specs.length === 0) return state;
  ensureFolder(job.root, modulesFolder);
  await run(job, state, npmSurroundings, npmInstall(npm, specs), { cwd: folder });
  return used(state, 'npm');
}

/** !NpmCi */
export async function npmCiStep(job: BuildJob, before: BuildState, step: StepOf<'NpmCi'>): Promise<BuildState> {
  const files = readNpmLock(job.project, step);
  if ('kind' in files) throw new Error(files.reason);
  const { npm } = before.languages.settings;
  const state = await provide(job, before, npmNeeds(npm, files.lock.toString().match(/(?<=")git\+[^"]+/g) ?? []));
  const folder = ensureFolder(job.root, lockedFolder);
  writeFileSync(join(folder, 'package.json'), files.manifest);
  writeFileSync(join(folder, 'package-lock.json'), files.lock);
  // It may have tokens, so it is not copied into the image.
  const settings = files.settings === null ? null : insideProject(join(step.dir, '.npmrc'));
  await run(job, state, npmSurroundings, npmCiWords(npm, step.dev, settings), { cwd: lockedFolder });
  const modules = `${lockedFolder}/node_modules`;
  const programs = namesIn(join(ensureFolder(job.root, modules), '.bin'));
  makeLinks(job, [
    { path: topModules, to: modules },
    ...programs.map((name) => ({ path: `/usr/local/bin/${name}`, to: `${modules}/.bin/${name}` })),
  ]);
  return state;
}

/** !YarnDependencies */
export async function yarnDependenciesStep(
  job: BuildJob,
  before: BuildState,
  step: StepOf<'YarnDependencies'>,
): Promise<BuildState> {
  const { npm } = before.languages.settings;
  let state = await provide(job, before, npmNeeds(npm, []));
  if (npm.installYarn && isDefaultYarn(npm) && programInside(job, state, npm.yarnExe) === null) {
    state = await install(job, state, [yarnPackage(npm)], '/work');
  }
  await run(job, state, yarnSurroundings, yarnInstall(npm, step), { cwd: insideProject(step.dir) });
  linkAll(job);
  return used(state, 'npm');
}

/** Links yarn's packages and programs into npm's folders. Keeps existing entries. */
function linkAll(job: BuildJob): void {
  const folder = pathInRoot(job.root, yarnFolder);
  makeLinks(job, yarnLinks(namesIn(join(folder, '.bin')), packagesIn(folder)));
}

function makeLinks(job: BuildJob, links: readonly Link[]): void {
  for (const { path, to } of links) {
    ensureFolder(job.root, dirname(path));
    const place = pathInRoot(job.root, path, false);
    const there = lstatSync(place, { throwIfNoEntry: false });
    if (there?.isSymbolicLink() === true && readlinkSync(place) === to) continue;
    if (there === undefined) symlinkSync(to, place);
    else warn(`${path} is there already and is not replaced by ${to}`);
  }
}

function namesIn(folder: string): readonly string[] {
  return existsSync(folder) ? readdirSync(folder).sort() : [];
}

function packagesIn(folder: string): readonly string[] {
  return namesIn(folder)
    .filter((name) => !name.startsWith('.'))
    .flatMap((name) => (name.startsWith('@') ? namesIn(join(folder, name)).map((each) => `${name}/${each}`) : [name]));
}
