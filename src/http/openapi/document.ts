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

const scriptsTag = {
  name: 'scripts',
  description: 'Each of these changes of an app gets the status 202 and the path of its result.',
};

const keyHeader = {
  ...{ name: 'Idempotency-Key', in: 'header', required: false, schema: { type: 'string' } },
  description: 'A repetition with the same key at the same host gets the former answer, and does nothing.',
};

const usualCodes = [
  'The usual codes: 400 `invalid`; 401 `unauthorized`; 403 `forbidden`; 404 `no-app`, `not-found`;',
  '409 `needs-consent`, `needs-settings`, `builder-off`, `locked`, `app-busy`, `conflict`, `versions-differ`;',
  '422 `used-key`; 503 `unavailable`, `timeout`.',
].join(' ');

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
    info: {
      ...{ title: 'Stellwerk', version, license: { name: 'MIT', identifier: 'MIT' } },
      description: `To deploy and change apps, begin with the operations that have the tag \`${scriptsTag.name}\`.`,
    },
    tags: [scriptsTag],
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
  const { access, summary, params = {}, query = {}, body, answer, forScripts } = endpoint;
  const isChange = forScripts && splitName(name).method !== 'GET';
  const inPath = [...name.matchAll(parameterPattern)].map(([, sign, key = '']) => ({
    ...{ name: key, in: 'path', required: true, schema: jsonSchema(params[key] ?? v.string(), 'input') },
    ...(sign === '*' && { description: 'The rest of the path, whose slashes are not encoded' }),
  }));
  const inQuery = Object.entries(query).map(([key, schema]) => ({
    ...{ name: key, in: 'query', required: !v.is(schema, undefined) },
    schema: withNumericDefault(jsonSchema(schema, 'input')),
  }));
  const content = answer.type === 'never' ? { '*/*': {} } : asJson(answer, 'output');
  const location = { description: 'The path of the result', schema: { type: 'string' } };
  const success = isChange
    ? { 202: { description: 'The change is accepted', headers: { Location: location }, content } }
    : { '2XX': { description: 'The answer', content } };
  return {
    operationId: name.toLowerCase().replace(/[^a-z0-9_]+/g, '-'),
    tags: [forScripts ? scriptsTag.name : (/^\w+ \/(?:v1\/)?([a-z]+)/.exec(name)?.[1] ?? 'v1')],
    summary,
    description: isChange ? `${description} ${usualCodes}` : description,
    ...(access === 'open' && { security: [] }),
    parameters: [...inPath, ...inQuery, ...(isChange ? [keyHeader] : [])],
    ...(body && { requestBody: { required: !v.is(body, {}), content: asJson(body, 'input') } }),
    responses: {
      ...success,
      default: { $ref: '#/components/responses/Refusal' },
    },
  };
}

/** The default of a parameter is declared as the text that a query would have. */
function withNumericDefault(schema: JsonSchema): JsonSchema {
  const isNumber = schema.type === 'integer' || schema.type === 'number';
  return isNumber && typeof schema.default === 'string' ? { ...schema, default: Number(schema.default) } : schema;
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
