// Interprets the schema on the tree. A general validator would first compile it, which takes longer than all of loading.
import { closest, suggestion } from '../../../../config/suggest.ts';
import type { Report } from './report.ts';
import { composeSchema, type Schema } from './schema.ts';
import {
  identity,
  isLost,
  isNull,
  type List,
  type Mapping,
  mapEntries,
  mapItems,
  type Scalar,
  shown,
  type Tree,
  withLost,
} from './tree.ts';

/** A `part` may have empty values and lack required keys, because another file can supply them. */
export type Stage = 'part' | 'whole';

const typeNames: Readonly<Record<string, string>> = {
  object: 'a mapping',
  array: 'a list',
  string: 'a string',
  number: 'a number',
  integer: 'an integer',
  boolean: 'true or false',
  null: 'no value',
};

/** Reports what violates the schema, and returns the project without it. */
export function validateProject(project: Mapping, stage: Stage, report: Report): Mapping {
  return checkMapping(project, composeSchema, stage, report, false)!;
}

export function validateService(service: Tree, report: Report): Tree | undefined {
  return check(service, composeSchema.definitions!.service!, 'part', report, false);
}

function alternatives(schema: Schema): readonly Schema[] {
  if (schema.$ref !== undefined) return alternatives(composeSchema.definitions![schema.$ref.split('/').at(-1)!]!);
  return schema.oneOf?.flatMap(alternatives) ?? [schema];
}

function typeOf(node: Tree): string {
  if (node.kind !== 'scalar') return node.kind === 'list' ? 'array' : 'object';
  return node.value === null ? 'null' : Number.isInteger(node.value) ? 'integer' : typeof node.value;
}

/** The alternatives of each `oneOf` in the schema have different types, so the type of the value selects one. */
function check(node: Tree, given: Schema, stage: Stage, report: Report, isItem: boolean): Tree | undefined {
  if (node.tag === 'reset' || (stage === 'part' && !isItem && isNull(node))) return node;
  const type = typeOf(node);
  const fits = (name?: string): boolean =>
    name === undefined || name === type || (name === 'number' && type === 'integer');
  const schema = alternatives(given).find((each) => [each.type].flat().some(fits));
  if (schema === undefined) return report.problem(node, wrongType(node, given, isItem));
  if (node.kind === 'mapping') return checkMapping(node, schema, stage, report, isItem);
  return node.kind === 'list' ? checkList(node, schema, stage, report) : checkScalar(node, schema, report);
}

function wrongType(node: Tree, schema: Schema, isItem: boolean): string {
  const types = [...new Set(alternatives(schema).flatMap(({ type }) => type ?? []))].filter((type) => type !== 'null');
  const expected = `expected ${types.map((type) => typeNames[type]).join(' or ')}`;
  if (isNull(node)) return `no value; ${expected}, or remove the ${isItem ? 'item' : 'key'}`;
  const needsQuotes = types.includes('string') && (node.kind === 'scalar' || (isItem && node.kind === 'mapping'));
  const found =
    node.kind === 'scalar' ? shown(node).replace(typeOf(node) === 'string' ? '' : /"/g, '') : typeNames[typeOf(node)];
  return `${expected}, not ${found}${needsQuotes ? '; put it in quotes' : ''}`;
}

function checkScalar(node: Scalar, schema: Schema, report: Report): Tree | undefined {
  const { value } = node;
  if (typeof value === 'string' && schema.enum?.includes(value) === false) {
    return report.problem(node, `expected one of ${schema.enum.join(', ')}, not ${shown(node)}`);
  }
  if (typeof value === 'string' && schema.pattern !== undefined && !new RegExp(schema.pattern).test(value)) {
    return report.problem(node, `expected a value that matches ${schema.pattern}, not ${shown(node)}`);
  }
  if (typeof value !== 'number') return node;
  if (value < (schema.minimum ?? value)) return report.problem(node, `expected at least ${schema.minimum}`);
  return value > (schema.maximum ?? value) ? report.problem(node, `expected at most ${schema.maximum}`) : node;
}

function checkList(node: List, schema: Schema, stage: Stage, report: Report): Tree {
  const seen = new Set<string>();
  return mapItems(node, (item) => {
    if (stage === 'whole' && schema.uniqueItems === true) {
      if (seen.has(identity(item))) return report.problem(item, 'the list has this item twice; remove one');
      seen.add(identity(item));
    }
    return schema.items === undefined ? item : check(item, schema.items, stage, report, true);
  });
}

const coolifyKey = /\.(?:exclude_from_hc|volumes\[\d+\]\.(?:is_directory|isDirectory|content))$/;

function checkMapping(
  node: Mapping,
  schema: Schema,
  stage: Stage,
  report: Report,
  isItem: boolean,
): Mapping | undefined {
  const { properties = {}, patternProperties = {} } = schema;
  const meant: string[] = [];
  const valid = mapEntries(node, (value, key) => {
    const inner = Object.hasOwn(properties, key)
      ? properties[key]
      : Object.entries(patternProperties).find(([pattern]) => new RegExp(pattern).test(key))?.[1];
    if (inner !== undefined) return check(value, inner, stage, report, false);
    if (schema.additionalProperties !== false || (report.isLenient && coolifyKey.test(value.origin.key))) return value;
    const known = Object.keys(properties);
    if (known.length === 0) {
      return report.problem(value.name ?? value, `expected a name that matches ${Object.keys(patternProperties)[0]}`);
    }
    meant.push(closest(key, known) ?? key);
    const fix = suggestion(key, known) || unknownKeyFix(value, schema, known);
    return report.problem(value.name ?? value, `unknown key${fix}`, 'unknown-key');
  });
  const result = withLost(valid, meant);
  // An item of a list is never completed by another file.
  const missing = stage === 'part' && !isItem ? [] : (schema.required ?? []).filter((key) => !result.entries.has(key));
  for (const key of missing) if (!isLost(result, key)) report.problem(node, `the key ${key} is missing; add it`);
  return missing.length === 0 ? result : undefined;
}

function unknownKeyFix(value: Tree, schema: Schema, known: readonly string[]): string {
  const isService = value.kind === 'mapping' && (value.entries.has('image') || value.entries.has('build'));
  if (schema === composeSchema && isService) return '; move this service below the key services';
  return known.length <= 10 ? `; expected one of ${known.join(', ')}` : '; check its spelling and indentation';
}
