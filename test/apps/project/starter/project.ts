import { posix } from 'node:path';
import { expect } from 'vitest';
import { parse } from 'yaml';
import { readManifest } from '../../../../src/apps/project/manifest/read.ts';
import type { Files } from '../../../../src/apps/project/starter/files.ts';
import { type DatabaseForm, starterFor } from '../../../../src/apps/project/starter/starter.ts';

/** Contents by path. An object stands for its JSON. */
export type Project = Readonly<Record<string, string | object>>;

export function filesOf(project: Project): Files {
  const paths = Object.keys(project);
  const list = (folder: string): readonly string[] => {
    const prefix = folder === '.' ? '' : `${folder}/`;
    const below = paths.filter((path) => path.startsWith(prefix));
    return [...new Set(below.map((path) => path.slice(prefix.length).replace(/\/.*/, '')))].sort();
  };
  return {
    has: (path) => path in project || list(path).length > 0,
    text: (path) => {
      const content = project[posix.normalize(path)] ?? '';
      return typeof content === 'string' ? content : JSON.stringify(content, null, 2);
    },
    list,
  };
}

/** Also checks that the manifest is valid. */
export function starter(project: Project, form?: DatabaseForm) {
  const result = starterFor(filesOf(project), form);
  if (result === null) return expect.fail('the project is not recognised');
  readManifest(Buffer.from(result.manifest));
  const lines = result.dockerfile.trimEnd().split('\n');
  return {
    ...result,
    lines,
    command: JSON.parse(lines.findLast((line) => line.startsWith('CMD '))?.slice(4) ?? '[]').join(' '),
    ignored: result.ignore.split('\n'),
    keys: parse(result.manifest) ?? {},
    said: result.notes.join('\n'),
  };
}
