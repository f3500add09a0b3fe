// Runs `docker compose config`, and brings its output and our model into one form.
import { spawnSync } from 'node:child_process';
import type { ComposeModel, ComposeRequest } from '../../../../../src/apps/project/compose/load/model.ts';
import { isObject, type Json } from '../../../../../src/base/json.ts';

export type Verdict = { readonly model: Json } | { readonly refused: string };

/** `program`: the executable of the Compose plugin. */
export function askCompose(program: string, { folder, files, envFiles, profiles, env }: ComposeRequest): Verdict {
  const options = [
    ...files.flatMap((file) => ['-f', file]),
    ...envFiles.flatMap((file) => ['--env-file', file]),
    ...profiles.flatMap((profile) => ['--profile', profile]),
  ];
  const { status, stdout, stderr, error } = spawnSync(program, [...options, 'config', '--format', 'json'], {
    cwd: folder,
    env,
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  });
  if (error !== undefined) throw error;
  if (status !== 0) return { refused: stderr.trim().split('\n').at(-1) ?? '' };
  return { model: comparable(JSON.parse(stdout.replaceAll('$$', '$'))) };
}

/** Removes what Compose does not print as JSON, or prints in a form that no file may have. */
export function comparable(model: ComposeModel | Json): Json {
  const clean = (value: Json, path: readonly string[]): Json => {
    if (value === 0 && path.at(-2) === 'ulimits') return {};
    if (Array.isArray(value)) return value.map((item) => clean(item, [...path, '*']));
    if (!isObject(value) || path[0]?.startsWith('x-')) return value;
    const isHidden = (key: string): boolean =>
      (path.length > 1 && key.startsWith('x-')) ||
      key === '#extensions' ||
      key === '' ||
      (path.length === 0 && key === 'models') ||
      (key === 'exec' && JSON.stringify(value.exec) === '{"command":null}') ||
      (path.length === 2 && key === 'content' && (value.environment !== undefined || value.content === '')) ||
      (path.at(-1) === 'build' && key === 'ssh');
    const entries = Object.entries(value).filter(([key]) => !isHidden(key));
    const spelled = (key: string): string => (path.includes('blkio_config') ? key.toLowerCase() : key);
    return Object.fromEntries(entries.map(([key, inner]) => [spelled(key), clean(inner, [...path, key])]));
  };
  return clean(model as Json, []);
}

/** Lists the paths at which two values differ. */
export function differences(ours: Json | undefined, theirs: Json | undefined, path = ''): readonly string[] {
  if (
    typeof ours !== 'object' ||
    typeof theirs !== 'object' ||
    !ours ||
    !theirs ||
    isObject(ours) !== isObject(theirs)
  ) {
    return ours === theirs ? [] : [`${path}: ${JSON.stringify(ours)}, but Compose has ${JSON.stringify(theirs)}`];
  }
  const [left, right] = [new Map(Object.entries(ours)), new Map(Object.entries(theirs))];
  const keys = new Set([...left.keys(), ...right.keys()]);
  return [...keys].flatMap((key) => differences(left.get(key), right.get(key), `${path}/${key}`));
}
