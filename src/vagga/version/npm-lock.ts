import { posix } from 'node:path';
import { readProjectFile } from '../config/project-file.ts';
import type { StepOf } from '../config/steps.ts';
import { jsonFile, sortedJson } from './json-file.ts';
import { failed, type Stop } from './outcome.ts';
import type { VersionStream } from './stream.ts';

/** The keys of package.json that `npm ci` compares with the lock. Its scripts would need the project's sources. */
const installKeys = /^(?:dependencies|\w+Dependencies|peerDependenciesMeta|overrides)$/;

/** The files from which !NpmCi installs. */
export interface NpmLock {
  readonly manifest: string;
  readonly lock: Buffer;
  /** The content of `.npmrc`. */
  readonly settings: Buffer | null;
}

export function readNpmLock(root: string, { dir }: StepOf<'NpmCi'>): NpmLock | Stop {
  const manifest = jsonFile(root, posix.join(dir, 'package.json'));
  if ('kind' in manifest) return manifest;
  const name = posix.join(dir, 'package-lock.json');
  const [lock, settings] = [readProjectFile(root, name), readProjectFile(root, posix.join(dir, '.npmrc'))];
  if (lock.kind === 'absent') return failed(`${name} does not exist; create it with "npm install --package-lock-only"`);
  if (lock.kind === 'unreadable') return failed(lock.message);
  if (settings.kind === 'unreadable') return failed(settings.message);
  if (/"link":\s*true|"(?:resolved|version)":\s*"file:/.test(lock.bytes.toString()))
    return failed(
      `${name} has workspaces or file: packages, which need the project; run "npm ci" in a command instead`,
    );
  const kept = Object.entries(manifest.value).filter(([key]) => installKeys.test(key));
  return {
    manifest: sortedJson(Object.fromEntries(kept)),
    lock: lock.bytes,
    settings: settings.kind === 'read' ? settings.bytes : null,
  };
}

export function npmCi(stream: VersionStream, root: string, step: StepOf<'NpmCi'>): Stop | null {
  const files = readNpmLock(root, step);
  if ('kind' in files) return files;
  stream.value('dev', step.dev);
  stream.content(posix.join(step.dir, 'package.json'), Buffer.from(files.manifest));
  stream.content(posix.join(step.dir, 'package-lock.json'), files.lock);
  if (files.settings !== null) stream.content(posix.join(step.dir, '.npmrc'), files.settings);
  return null;
}
