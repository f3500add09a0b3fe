// The description of the API in OpenAPI 3.1, from the declarations of its endpoints.
import { type JsonSchema, toJsonSchema } from '@valibot/to-json-schema';
import * as v from 'valibot';
import { version } from '../../base/version.ts';
import type { Access } from '../access/access.ts';
import { type Endpoint, splitName } from '../endpoint.ts';

const parameterPattern = /([:*])(\w+)/g;

const rights: Readonly<Record<Exclude<Access, 'cluster'>, string>> = {
  open: 'Needs no token.',
  read: 'Needs the role `view`.',
  act: 'Needs the role `act`.',
  admin: 'Needs the role `admin`.',
};

const refusal = v.looseObject({
  error: v.pipe(v.string(), v.description('For people. Its wording can change.')),
  code: v.optional(
    v.pipe(v.string(), v.description("For programs. The errors of Prometheus' API have `errorType` instead.")),
  ),
});

/** `endpoints` has them by their names. Those that only other agents use are left out. */
export function openApiDocument(endpoints: ReadonlyMap<string, Endpoint>): object {
  const paths: Record<string, Record<string, object>> = {};
  for (const [name, endpoint] of [...endpoints].sort(([a], [b]) => (splitName(a).path < splitName(b).path ? -1 : 1))) {
    const { method, path } = splitName(name);
    if (endpoint.access === 'cluster' || path.startsWith('/v1/peer/')) continue;
    const template = path.replace(parameterPattern, '{$2}');
    paths[template] = {
      ...paths[template],
      [method.toLowerCase()]: operation(name, endpoint, rights[endpoint.access]),
    };
  }
  return {
    openapi: '3.1.0',
    info: { title: 'Stellwerk', version, license: { name: 'MIT', identifier: 'MIT' } },
    servers: [{ url: '/' }],
    security: [{ token: [] }],
    paths,
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      responses: {
        Refusal: { description: 'The request was refused, or has failed', content: asJson(refusal, 'output') },
      },
    },
  };
}

function operation(name: string, endpoint: Endpoint, description: string): object {
  const { access, summary, params = {}, query = {}, body, answer } = endpoint;
  const inPath = [...name.matchAll(parameterPattern)].map(([, sign, key = '']) => ({
    ...{ name: key, in: 'path', required: true, schema: jsonSchema(params[key] ?? v.string(), 'input') },
    ...(sign === '*' && { description: 'The rest of the path, whose slashes are not encoded' }),
  }));
  const inQuery = Object.entries(query).map(([key, schema]) => ({
    ...{ name: key, in: 'query', required: !v.is(schema, undefined) },
    schema: jsonSchema(schema, 'input'),
  }));
  const content = answer.type === 'never' ? { '*/*': {} } : asJson(answer, 'output');
  return {
    operationId: name.toLowerCase().replace(/[^a-z0-9_]+/g, '-'),
    tags: [/^\w+ \/(?:v1\/)?([a-z]+)/.exec(name)?.[1] ?? 'v1'],
    summary,
    description,
    ...(access === 'open' && { security: [] }),
    parameters: [...inPath, ...inQuery],
    ...(body && { requestBody: { required: !v.is(body, {}), content: asJson(body, 'input') } }),
    responses: {
      '2XX': { description: 'The answer', content },
      default: { $ref: '#/components/responses/Refusal' },
    },
  };
}

function asJson(schema: v.GenericSchema, side: 'input' | 'output'): object {
  return { 'application/json': { schema: jsonSchema(schema, side) } };
}

/** A check that JSON Schema cannot express is left out, so the result may allow more than the agent does. */
function jsonSchema(schema: v.GenericSchema, side: 'input' | 'output'): JsonSchema {
  const { $schema: _dialect, ...converted } = toJsonSchema(schema, {
    target: 'draft-2020-12',
    typeMode: side,
    errorMode: 'ignore',
    overrideSchema: ({ valibotSchema }) =>
      'described' in valibotSchema ? jsonSchema(valibotSchema.described as v.GenericSchema, side) : undefined,
  });
  return converted;
}
