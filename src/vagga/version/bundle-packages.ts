import { posix } from 'node:path';
import { readProjectFile } from '../config/project-file.ts';
import type { StepOf } from '../config/steps.ts';
import { type JsonObject, jsonFile, sortedJson } from './json-file.ts';
import { failed, type Stop } from './outcome.ts';
import type { VersionStream } from './stream.ts';

export function gemBundle(stream: VersionStream, root: string, step: StepOf<'GemBundle'>): Stop | null {
  const gemfile = readProjectFile(root, step.gemfile);
  if (gemfile.kind === 'absent') return failed(`${step.gemfile} does not exist`);
  if (gemfile.kind === 'unreadable') return failed(gemfile.message);
  stream.value('gemfile', step.gemfile);
  // If there is a lock file, the original hashes the Gemfile again instead. We do the same to get equal versions.
  const lockName = posix.join(posix.dirname(step.gemfile), 'Gemfile.lock');
  const lock = readProjectFile(root, lockName);
  if (lock.kind === 'unreadable') return failed(lock.message);
  if (lock.kind === 'read') stream.content(step.gemfile, gemfile.bytes);
  for (const line of gemfile.bytes
    .toString('utf8')
    .split('\n')
    .map((each) => each.trim())) {
    if (line !== '' && !line.startsWith('#')) stream.value('line', line, step.gemfile);
  }
  if (step.without.length > 0) stream.list('without', step.without);
  stream.optional('trust_policy', step.trustPolicy);
  return null;
}

/** The hashed keys of each package in a composer.lock. */
const lockedKeys = ['name', 'version', 'source', 'dist', 'extra', 'autoload', 'require', 'require-dev'] as const;
const composerKeys = [
  'require',
  'conflict',
  'replace',
  'provide',
  'autoload',
  'repositories',
  'minimum-stability',
  'prefer-stable',
] as const;

export function composerDependencies(
  stream: VersionStream,
  root: string,
  step: StepOf<'ComposerDependencies'>,
): Stop | null {
  const folder = step.workingDir ?? '.';
  const lockName = posix.join(folder, 'composer.lock');
  if (readProjectFile(root, lockName).kind !== 'absent') {
    const lock = jsonFile(root, lockName);
    if ('kind' in lock) return lock;
    const { packages } = lock.value;
    if (!Array.isArray(packages)) return failed(`${lockName} has no list of packages`);
    for (const each of packages as readonly (JsonObject | null)[]) {
      for (const key of lockedKeys) stream.value(key, sortedJson(each?.[key] ?? null), lockName);
    }
  }
  const fileName = posix.join(folder, 'composer.json');
  const file = jsonFile(root, fileName);
  if ('kind' in file) return file;
  for (const key of composerKeys) stream.value(key, sortedJson(file.value[key] ?? null), fileName);
  // The original hashes autoload-dev under the name require-dev.
  stream.value('require-dev', sortedJson(file.value['autoload-dev'] ?? null), fileName);
  return null;
}
