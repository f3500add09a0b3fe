import { expect, it } from 'vitest';
import { siteDoubts } from '../../src/apps/deployment/check/site-doubts.ts';
import { programOf } from '../support/model-cluster.ts';

/** The site of the command has an asterisk. */
const list = (text: string) =>
  text === '' ? undefined : { names: text.replace('*', '').split(' '), here: /\*(\w+)/.exec(text)?.[1] ?? '' };
const release = { jobs: { report: { ...programOf('a'), at: '@daily' } } };

it.each([
  ['*fra ams', '*fra ams', true, []],
  ['', 'fra *ams', false, []],
  ['fra *ams', '*ams fra', false, []],
  ['fra *ams', '*ams fra', true, ['fra runs the jobs too']],
  ['*fra ams', 'ams *fra', true, ['fra runs no jobs from now on']],
  ['', 'fra *ams', true, ['ams runs no jobs from now on']],
  ['', '*ams fra', true, ['If shop already runs in fra']],
  [
    '*fra ams',
    '',
    true,
    [
      'site ams. It keeps serving shop. To end that, take it out of DNS, and then run:  stellwerk apps remove shop --to ams',
    ],
  ],
  ['fra *ams nyc', '*ams nyc', true, ['site fra. It keeps serving shop and runs the jobs too']],
])('warns of the change from "%s" to "%s" (only this site: %s)', (before, after, isAlone, expected) => {
  expect(siteDoubts({ app: 'shop', before: list(before), after: list(after), isAlone, release })).toEqual(
    expected.map((text) => expect.stringContaining(text)),
  );
});

it('warns that a later site alone runs no prepare', () => {
  const change = { app: 'shop', before: list('fra *ams'), after: list('fra *ams') };
  const prepared = { jobs: {}, prepare: programOf('a') };
  expect(siteDoubts({ ...change, isAlone: false, release: prepared })).toEqual([]);
  expect(siteDoubts({ ...change, isAlone: true, release: prepared })).toEqual([expect.stringContaining('only in fra')]);
});

it('warns that prepare does not run for a release that the new first site already has', () => {
  const change = { app: 'shop', before: list('fra *ams'), after: list('*ams fra'), isAlone: true };
  const prepared = { jobs: {}, prepare: programOf('a') };
  expect(siteDoubts({ ...change, release: prepared })).toEqual([]);
  expect(siteDoubts({ ...change, release: prepared, isUnchanged: true })).toEqual([
    expect.stringContaining('prepare does not run'),
  ]);
});

it('warns that a suspension stays behind', () => {
  const change = { app: 'shop', before: list('*fra ams'), after: list('ams *fra'), isAlone: false, release };
  expect(siteDoubts({ ...change, suspended: ['report'] })).toEqual([
    expect.stringContaining('jobs suspend shop/report --to ams'),
  ]);
});
