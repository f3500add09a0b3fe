import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { readRegularFile } from '../config/load.ts';
import { formatProblem } from '../config/problem.ts';
import { exitCodes } from './base/exit-codes.ts';
import { isTold, logLevel } from './base/log-level.ts';
import { notedInputs, noteInput, noteObstacle } from './base/noted-inputs.ts';
import type { Workplace } from './build/workplace.ts';
import { findDockerfile, loadDockerfileProject } from './config/dockerfile-project.ts';
import { findProject } from './config/find-project.ts';
import { loadProject, localFiles, mainFiles, type Project } from './config/project.ts';
import { readSettings, type Settings } from './config/settings.ts';
import { findConfig, keepConfig } from './fast-path/kept-config.ts';
import type { Store } from './store/layout.ts';
import { storeOf } from './store/place.ts';

export function complain(text: string): void {
  process.stderr.write(text);
}

export function workplaceOf(project: Project, settings: Settings): Workplace {
  const { level, problem: strangeLevel } = logLevel(process.env.VAGGA_LOG);
  if (strangeLevel !== null) complain(`WARNING: ${strangeLevel}\n`);
  const debug = (message: () => string): void => {
    if (level === 'debug') complain(`DEBUG: ${message()}\n`);
  };
  debug(() => `the project is ${project.root}, its file ${project.file}`);
  let store: Store | undefined;
  return {
    project,
    settings,
    get store() {
      if (store !== undefined) return store;
      store = storeOf(project.root, settings, process.env);
      debug(() => `builds are kept in ${store?.storage}, the cache is ${store?.cache}`);
      return store;
    },
    tell(message) {
      noteObstacle('vagga had a message to print');
      if (isTold(level, message)) complain(`${message}\n`);
    },
    debug,
  };
}

/**
 * Loads the project that contains a folder, and its settings. On failure, prints all errors and returns the exit code.
 */
export function load(from: string): { readonly project: Project; readonly settings: Settings } | number {
  const found = findProject(from);
  const dockerfile = found.root === null && found.typos.length === 0 ? findDockerfile(from) : null;
  const root = found.root ?? dockerfile?.root ?? null;
  for (const typo of found.typos) {
    noteObstacle('vagga had a message to print');
    complain(`vagga: ${typo} is not read: the name must be vagga.yaml\n`);
  }
  if (root === null) {
    complain(`vagga: no ${mainFiles[1]} in ${from} nor in a folder above it\n`);
    complain('hint: a project begins with a vagga.yaml that has containers and commands, or with a Dockerfile\n');
    return exitCodes.config;
  }
  for (const file of [...mainFiles, ...localFiles]) noteInput('file', join(root, file));
  const known = dockerfile === null ? findConfig(root) : null;
  if (known !== null) return known;
  const read = (path: string): Uint8Array | string => {
    noteInput('file', join(root, path));
    return readRegularFile(join(root, path));
  };
  const loaded =
    dockerfile === null ? loadProject(root, found.files, read) : loadDockerfileProject(root, dockerfile.file);
  switch (loaded.kind) {
    case 'too-old':
      complain(`Please upgrade vagga to at least ${JSON.stringify(loaded.needs)}\n`);
      return exitCodes.config;
    case 'refused':
      for (const warning of loaded.warnings) complain(`vagga: ${warning}\n`);
      for (const problem of loaded.problems) complain(`${formatProblem(problem)}\n`);
      return exitCodes.config;
    case 'loaded':
      break;
    default:
      return loaded satisfies never;
  }
  for (const warning of loaded.project.warnings) {
    noteObstacle('vagga had a message to print');
    complain(`vagga: ${warning}\n`);
  }
  const settings = readSettings({
    root,
    home: process.env.HOME ?? null,
    variable: process.env.VAGGA_SETTINGS ?? null,
    read(file) {
      noteInput('file', file);
      return existsSync(file) ? readRegularFile(file) : null;
    },
  });
  if (settings.kind === 'refused') {
    for (const problem of settings.problems) complain(`${formatProblem(problem)}\n`);
    return exitCodes.config;
  }
  const config = { project: loaded.project, settings: settings.settings };
  const { inputs, obstacles } = notedInputs();
  if (obstacles.length === 0 && dockerfile === null) setImmediate(() => keepConfig(config, inputs));
  return config;
}

/** Build files belong to the caller, so running in another user's project is a mistake, especially for root. */
export function ownerProblem(root: string, ignore: boolean): number | null {
  const uid = process.geteuid?.() ?? 0;
  const owner = statSync(root).uid;
  if (ignore || owner === uid) return null;
  if (uid === 0) {
    complain(`vagga: ${root} belongs to user ${owner}: vagga does not run as root there (--ignore-owner-check)\n`);
    return exitCodes.arguments;
  }
  complain(`WARNING: ${root} belongs to user ${owner}, vagga runs as ${uid} (--ignore-owner-check)\n`);
  return null;
}
