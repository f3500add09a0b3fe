// Damaged input for each declared endpoint, shared record, stored file and message.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import type * as v from 'valibot';
import { expect, it, onTestFinished } from 'vitest';
import { BadInput, parse } from '../../src/base/schema.ts';
import type { JsonFile } from '../../src/formats/json-file.ts';
import { declaredRecords } from '../../src/formats/record-kind.ts';
import { declaredEndpoints, exportsOf } from '../support/declarations.ts';
import { scratchFolder } from '../support/scratch.ts';

const mistyped = fc.constantFrom<unknown>(undefined, null, '', 'text', '\0', -1, 0.5, 1e308, true, [], [null], {});

/** The parts of valibot's schemas that give a value its shape. */
interface Shape {
  readonly type: string;
  readonly entries?: Readonly<Record<string, Shape>>;
  readonly options?: readonly unknown[];
  readonly items?: readonly Shape[];
  readonly item?: Shape;
  readonly value?: Shape;
  readonly wrapped?: Shape;
  readonly described?: Shape;
  readonly literal?: unknown;
}

/** Mostly of the right shape, because a check or a transformation sees only what has passed the steps before it. */
function nearly(shape: Shape): fc.Arbitrary<unknown> {
  return fc.oneof({ arbitrary: shaped(shape), weight: 15 }, { arbitrary: mistyped, weight: 1 });
}

function shaped(shape: Shape): fc.Arbitrary<unknown> {
  const { type, entries, options, items, item, value, wrapped, described } = shape;
  const inner = described ?? wrapped;
  if (inner) return nearly(inner);
  if (entries) return fc.record(Object.fromEntries(Object.entries(entries).map(([key, it]) => [key, nearly(it)])));
  if (options) return fc.oneof(...options.map((it) => (type === 'picklist' ? fc.constant(it) : nearly(it as Shape))));
  if (items) return fc.tuple(...items.map(nearly));
  if (item) return fc.array(nearly(item), { maxLength: 2 });
  if (value) return fc.dictionary(fc.constantFrom('shop', 'constructor', ''), nearly(value), { maxKeys: 2 });
  if (type === 'literal') return fc.constant(shape.literal);
  if (type === 'string') return fc.constantFrom('', 'shop', '1', '/', '{', 'a'.repeat(32), '192.0.2.1');
  return type === 'number' ? fc.constantFrom(0, 1, 2) : type === 'boolean' ? fc.boolean() : mistyped;
}

const isSchema = (value: unknown): value is v.GenericSchema => (value as v.GenericSchema | null)?.kind === 'schema';
const isFile = (value: unknown): value is JsonFile<unknown> => typeof value === 'object' && 'format' in (value ?? {});

/** A protocol lists its messages in tables. */
function schemasIn(name: string, value: unknown): readonly (readonly [string, v.GenericSchema])[] {
  if (isSchema(value)) return [[name, value]];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, each]) => schemasIn(`${name}.${key}`, each));
}

await exportsOf('records.ts');
const stored = await exportsOf('stored.ts');
const groups = {
  endpoints: [...(await declaredEndpoints())],
  records: [...declaredRecords],
  'stored files': stored,
  messages: await exportsOf('messages.ts'),
};

it.each(Object.entries(groups))('the schemas of %s refuse damaged input only with BadInput', async (_, declared) => {
  const schemas = declared.flatMap(([name, value]) => schemasIn(name, value));
  expect(schemas.length).toBeGreaterThan(35);
  const faults = new Map<string, string>();
  for (const [name, schema] of schemas) {
    const samples = await fc.sample(nearly(schema), { numRuns: 60, seed: 1 });
    for (const input of [undefined, null, '', 0, [], {}, ...JSON.parse(JSON.stringify(samples))]) {
      try {
        parse(schema, input);
      } catch (error) {
        if (!(error instanceof BadInput)) faults.set(name, `${error} for ${JSON.stringify(input)}`);
      }
    }
  }
  expect(Object.fromEntries(faults)).toEqual({});
});

const files = stored.filter((entry): entry is [string, JsonFile<unknown>] => isFile(entry[1]));

it.each(files)('%s is set aside and reported if it is empty, truncated or mistyped', async (_, file) => {
  const { dir, remove } = scratchFolder('borders-', 'disk');
  onTestFinished(remove);
  const path = join(dir, 'file.json');
  const list = JSON.stringify(await fc.sample(shaped(file.schema), { numRuns: 1, seed: 1 }));
  for (const [at, text] of ['', '\0\0\0\0', list.slice(1, list.length / 2), list, '"text"', 'null'].entries()) {
    const lines: string[] = [];
    writeFileSync(path, text);
    expect(file.read(path, (line) => lines.push(line))).toBeNull();
    expect(lines).toEqual([expect.stringContaining(`${path} cannot be used`)]);
    expect(readFileSync(join(dir, `damaged-${at + 1}.file.json`), 'utf8')).toBe(text);
  }
});
