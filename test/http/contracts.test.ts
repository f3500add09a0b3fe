import { Validator } from '@seriousme/openapi-schema-validator';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { expect, it } from 'vitest';
import { openApiDocument } from '../../src/http/openapi/document.ts';
import { declaredEndpoints } from '../support/declarations.ts';

const endpoints = await declaredEndpoints();
const document = JSON.parse(JSON.stringify(openApiDocument(endpoints)));

it('grants what access.txt says; after a review of the change, run: npm test -- http/contracts --update', async () => {
  const lines = [...endpoints].map(([name, endpoint]) => {
    const { access, shows = {} } = endpoint;
    const traits = (['byRole', 'isOutput', 'isLogin', 'isWebhook', 'localAlways'] as const).filter(
      (it) => endpoint[it],
    );
    return `${name}: ${[access, ...traits, ...Object.entries(shows).map((entry) => entry.join('='))].join(' ')}\n`;
  });
  await expect(lines.join('')).toMatchFileSnapshot('access.txt');
});

it('describes the API in valid OpenAPI', async () => {
  expect(await new Validator().validate(document)).toEqual({ valid: true });
});

it('describes each operation with its own id, and with valid JSON Schemas', () => {
  type Operation = { operationId: string; parameters: { schema: object }[]; requestBody?: { content: object } };
  const operations = Object.values<Record<string, Operation>>(document.paths).flatMap(Object.values) as Operation[];
  expect(new Set(operations.map(({ operationId }) => operationId)).size).toBe(operations.length);
  const ajv = new Ajv2020({ strict: false, validateFormats: false });
  for (const { parameters, requestBody } of operations)
    for (const { schema } of [...parameters, ...Object.values(requestBody?.content ?? {})])
      expect(() => ajv.compile(schema)).not.toThrow();
});

it('describes numbers in a query as numbers, and leaves out the routes between agents', () => {
  expect(document.paths['/v1/apps/{app}/releases/{number}'].get.parameters).toMatchObject([
    { name: 'app', in: 'path', schema: { type: 'string' } },
    { name: 'number', in: 'path', schema: { type: 'integer' } },
  ]);
  expect(Object.keys(document.paths).filter((path) => path.startsWith('/v1/peer/'))).toEqual([]);
});

it('describes the protocol of the operations for scripts', () => {
  const { post } = document.paths['/v1/apps/{app}/deploy'];
  expect(post).toMatchObject({
    tags: ['scripts'],
    description: expect.stringContaining('`conflict`'),
    parameters: [{ name: 'app' }, { name: 'Idempotency-Key', in: 'header' }],
    responses: { 202: { headers: { Location: {} } } },
  });
  expect(post.requestBody.content['application/json'].schema.properties.settings).toMatchObject({
    type: 'object',
    description: expect.stringContaining('stellwerk.yaml'),
  });
  expect(document.info.description).toContain('`scripts`');
  expect(document.paths['/v1/apps/{app}/results/{id}'].get).toMatchObject({
    tags: ['scripts'],
    parameters: [{}, {}, { name: 'wait', schema: { type: 'integer', default: 0 } }],
  });
});
