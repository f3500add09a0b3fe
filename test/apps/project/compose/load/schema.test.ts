import { Ajv } from 'ajv';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { readDocuments } from '../../../../../src/apps/project/compose/load/documents.ts';
import { Report } from '../../../../../src/apps/project/compose/load/report.ts';
import { composeSchema, type Schema } from '../../../../../src/apps/project/compose/load/schema.ts';
import { validateProject } from '../../../../../src/apps/project/compose/load/validate.ts';

function children(schema: Schema): readonly Schema[] {
  const groups = [schema.properties, schema.patternProperties, schema.definitions, schema.oneOf];
  return [...groups.flatMap((group) => Object.values(group ?? {})), ...(schema.items ? [schema.items] : [])];
}

function all(schema: Schema): readonly Schema[] {
  return [schema, ...children(schema).flatMap(all)];
}

function resolved(schema: Schema): readonly Schema[] {
  if (schema.$ref !== undefined) return resolved(composeSchema.definitions![schema.$ref.split('/').at(-1)!]!);
  return schema.oneOf?.flatMap(resolved) ?? [schema];
}

it('the schema uses only keywords that the loader interprets', () => {
  const interpreted = '$ref type oneOf enum pattern minimum maximum items uniqueItems properties patternProperties';
  const known = `${interpreted} additionalProperties required definitions $schema $id id title description default deprecated`;
  expect(known.split(' ')).toEqual(expect.arrayContaining([...new Set(all(composeSchema).flatMap(Object.keys))]));
  expect(all(composeSchema).filter(({ additionalProperties }) => typeof additionalProperties === 'object')).toEqual([]);
});

it('the type of a value selects one alternative of the schema', () => {
  for (const schema of all(composeSchema)) {
    const types = resolved(schema).flatMap(({ type }) => type ?? []);
    expect(types).toEqual([...new Set(types)]);
  }
});

it('the loader and ajv agree on a value at any key of the schema', async () => {
  const { $schema: _, ...schema } = composeSchema as Schema & { $schema: string };
  const isValid = new Ajv({ strict: false, code: { optimize: false } }).removeKeyword('id').compile(schema);
  const values = [
    null,
    true,
    1,
    -2000,
    1.5,
    'a',
    'always',
    [],
    ['a'],
    ['a', 'a'],
    [1],
    [{}],
    {},
    { a: 1 },
    { 'x-a': 1 },
  ];
  const documents = (node: Schema, wrap: (value: unknown) => unknown): readonly unknown[] => [
    ...values.map(wrap),
    ...resolved(node).flatMap(({ properties = {}, patternProperties = {}, items }) => [
      ...Object.entries(properties).flatMap(([key, inner]) => documents(inner, (value) => wrap({ [key]: value }))),
      ...Object.values(patternProperties).flatMap((inner) => documents(inner, (value) => wrap({ a: value }))),
      ...(items === undefined ? [] : documents(items, (value) => wrap([value]))),
    ]),
  ];
  const candidates = documents(composeSchema, (value) => value).slice(values.length);
  await fc.assert(
    fc.property(fc.nat(candidates.length - 1), (index) => {
      const report = new Report();
      const text = JSON.stringify(candidates[index]);
      validateProject(readDocuments('compose.yaml', Buffer.from(text), report)![0]!, 'whole', report);
      expect(report.problems.length === 0, text).toBe(isValid(candidates[index]));
    }),
    { numRuns: 1000 },
  );
});
