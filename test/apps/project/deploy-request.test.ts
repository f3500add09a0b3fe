import { expect, it } from 'vitest';
import { deployRequest } from '../../../src/apps/project/deploy-request.ts';

const usual = { builder: 'vagga', cache: true, verbose: false } as const;

it('takes the stage from the name of the app or from --stage', () => {
  const staging = { app: 'shop', stage: 'staging' };
  expect(deployRequest('shop_staging', usual)).toMatchObject(staging);
  expect(deployRequest('shop', { ...usual, stage: 'staging' })).toMatchObject(staging);
  expect(deployRequest('shop', { ...usual, stage: 'production' })).toMatchObject({ app: 'shop', stage: null });
  expect(deployRequest(undefined, { ...usual, stage: 'qa', dataFrom: 'shop' })).toMatchObject({
    app: undefined,
    stage: 'qa',
  });
});

it('builds the project unless a kept release is named', () => {
  expect(deployRequest('shop', { ...usual, release: 7 }).source).toEqual({ kind: 'kept', release: 7 });
  expect(deployRequest('shop', { ...usual, cache: false, file: ['a.yaml'] }).source).toEqual({
    kind: 'project',
    selection: { file: ['a.yaml'] },
    builder: 'vagga',
    force: true,
    verbose: false,
  });
});

it.each([
  ['shop', { expires: 1_000 }, 'only a stage can expire'],
  ['shop', { dataFrom: 'blog' }, 'only a stage can start with other data'],
  ['shop_qa', { stage: 'staging' }, 'shop_qa is the stage qa, not staging'],
])('refuses %s with %o', (app, options, text) => {
  expect(() => deployRequest(app, { ...usual, ...options })).toThrow(text);
});
