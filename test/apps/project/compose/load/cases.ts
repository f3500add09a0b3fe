import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Project } from './project.ts';

/**
 * Reads cases.txt. A line `=== NAME` starts a case and may end with its options as JSON. The text after it is
 * compose.yaml, and a line `--> PATH` starts another file.
 */
export function readCases(fixtures: string): ReadonlyMap<string, Project> {
  const cases = readFileSync(join(fixtures, 'cases.txt'), 'utf8').split(/^=== /m).slice(1);
  return new Map(
    cases.map((text) => {
      const [, name = '', options = '{}', body = ''] = /^([^\n{]+?)(?: (\{[^\n]*))?\n(.*)$/s.exec(text) ?? [];
      const [main = '', ...others] = body.split(/^--> /m);
      const content = Object.fromEntries(others.map((file) => file.split(/\n(.*)/s, 2)));
      return [name, { ...JSON.parse(options), content: main === '' ? content : { 'compose.yaml': main, ...content } }];
    }),
  );
}
