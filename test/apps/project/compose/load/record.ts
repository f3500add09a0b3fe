// The program behind `scripts/compare-compose.mjs COMPOSE --record`.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readCases } from './cases.ts';
import { portable, withProject } from './project.ts';
import { askCompose } from './reference.ts';

const [program = '', fixtures = ''] = process.argv.slice(2);
const lines = [...readCases(fixtures)].map(([name, project]) => {
  const verdict = withProject(project, (request) => portable(askCompose(program, request), request.folder));
  return `${JSON.stringify(name)}: ${JSON.stringify('model' in verdict ? verdict.model : 'refused')}`;
});
writeFileSync(join(fixtures, 'recorded.json'), `{\n${lines.join(',\n')}\n}\n`);
