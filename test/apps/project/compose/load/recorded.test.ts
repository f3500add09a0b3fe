// The expected results come from Compose 5.5. See scripts/compare-compose.mjs for recording them again.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { loadCompose } from '../../../../../src/apps/project/compose/load/load.ts';
import { readCases } from './cases.ts';
import { portable, withProject } from './project.ts';
import { comparable } from './reference.ts';

const fixtures = join(import.meta.dirname, 'fixtures');
const cases = readCases(fixtures);
const recorded = JSON.parse(readFileSync(join(fixtures, 'recorded.json'), 'utf8'));

describe('like docker compose config, the loader', () => {
  it.each([...cases])('%s', (name, project) => {
    const { model, problems } = withProject(project, (request) => portable(loadCompose(request), request.folder));
    expect(recorded[name] === 'refused').toBe(name.startsWith('refuses'));
    if (recorded[name] === 'refused') expect(problems).toHaveLength(1);
    else expect({ problems, model: comparable(model) }).toEqual({ problems: [], model: recorded[name] });
  });
});

it('never throws for a damaged project', async () => {
  const accepted = [...cases].filter(([name]) => !name.startsWith('refuses')).map(([, project]) => project);
  const values = [
    '',
    '[]',
    '{}',
    '[[]]',
    '[{}]',
    '[~]',
    '{a: }',
    '1',
    'a',
    '""',
    '!reset',
    '!override',
    '$A',
    '*a',
    '"',
  ];
  const damage = fc.tuple(fc.nat(), fc.constantFrom(...values));
  await fc.assert(
    fc.property(fc.constantFrom(...accepted), fc.array(damage, { minLength: 1, maxLength: 3 }), (project, damages) => {
      const replaceValue = (text: string, [choice, value]: readonly [number, string]): string => {
        const places = [...text.matchAll(/(?<=: )(?=(\[[^[\]]*\]|\{[^{}]*\}|[^,\]}\n]+))/g)];
        const place = places[choice % places.length];
        return place ? text.slice(0, place.index) + value + text.slice(place.index + place[1]!.length) : text;
      };
      const files = Object.entries(project.content).map(([path, text]) => [
        path,
        damages.reduce(replaceValue, String(text)),
      ]);
      const { model } = withProject({ ...project, content: Object.fromEntries(files) }, loadCompose);
      for (const service of Object.values(model.services)) expect(service).toHaveProperty('command');
    }),
  );
});
