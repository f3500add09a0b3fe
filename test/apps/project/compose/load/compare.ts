// The program behind scripts/compare-compose.mjs.
import { readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { loadCompose } from '../../../../../src/apps/project/compose/load/load.ts';
import type { ComposeRequest } from '../../../../../src/apps/project/compose/load/model.ts';
import { formatProblem } from '../../../../../src/config/problem.ts';
import { askCompose, comparable, differences } from './reference.ts';

const [program = '', list = ''] = process.argv.slice(2);
const counts = { equal: 0, refusedByBoth: 0, different: 0 };

function compare(request: ComposeRequest): readonly string[] {
  const [ours, theirs] = [loadCompose(request), askCompose(program, request)];
  const problems = ours.problems.map(formatProblem);
  const found =
    'refused' in theirs
      ? problems.length > 0
        ? []
        : [`only Compose refuses it: ${theirs.refused}`]
      : [...problems, ...differences(comparable(ours.model), theirs.model)];
  counts[found.length > 0 ? 'different' : 'refused' in theirs ? 'refusedByBoth' : 'equal']++;
  return found;
}

for (const line of readFileSync(list, 'utf8').split('\n').filter(Boolean)) {
  const file = resolve(dirname(list), line);
  const request = {
    folder: dirname(file),
    files: [basename(file)],
    envFiles: [],
    profiles: [],
    without: [],
    env: { HOME: '/home/user' },
  };
  const { problems, warnings, inactive } = loadCompose(request);
  const found = [...compare(request)];
  // A second run reaches the parts that a missing variable or a profile hides.
  const missing = [...problems, ...warnings].flatMap(({ message }) => /variable (\w+) is/.exec(message)?.[1] ?? []);
  if ((problems.length > 0 && missing.length > 0) || inactive.length > 0) {
    const values = missing.map((name) => [name, /DIR|PATH|LOCATION|ROOT/.test(name) ? './data' : '1000']);
    found.push(...compare({ ...request, env: { ...Object.fromEntries(values), ...request.env }, profiles: ['*'] }));
  }
  if (found.length > 0) console.log([line, ...found.slice(0, 30)].join('\n  '));
}
console.log(`${counts.equal} equal, ${counts.refusedByBoth} refused by both, ${counts.different} different`);
process.exitCode = counts.different === 0 ? 0 : 1;
