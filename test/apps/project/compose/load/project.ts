import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { ComposeRequest } from '../../../../../src/apps/project/compose/load/model.ts';

export interface Project extends Partial<Omit<ComposeRequest, 'folder'>> {
  /** File contents by path. The indentation of the first line is removed from all lines. */
  readonly content: Readonly<Record<string, string | Buffer>>;
}

function dedent(text: string): string {
  const [, indentation] = /^\n( *)/.exec(text) ?? [];
  return indentation === undefined ? text : text.replaceAll(`\n${indentation}`, '\n').slice(1).replace(/ *$/, '');
}

/** Calls `use` with a request for a temporary folder named `shop` that has the files. */
export function withProject<T>({ content, ...options }: Project, use: (request: ComposeRequest) => T): T {
  const parent = realpathSync(mkdtempSync(join(tmpdir(), 'compose-')));
  const folder = join(parent, 'shop');
  try {
    mkdirSync(folder);
    for (const [path, text] of Object.entries(content)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), typeof text === 'string' ? dedent(text) : text);
    }
    const env = { HOME: '/home/user', ...options.env };
    return use({ folder, files: [], envFiles: [], profiles: [], without: [], ...options, env });
  } finally {
    rmSync(parent, { recursive: true });
  }
}

/** Replaces the temporary folder with `/shop`. */
export function portable<T>(value: T, folder: string): T {
  return JSON.parse(JSON.stringify(value).replaceAll(dirname(folder), ''));
}
