import { describe, expect, it } from 'vitest';
import type { AppAction } from '../../src/apps/model/api.ts';
import { maxSites } from '../../src/apps/model/app-sites.ts';
import { anyDomain } from '../../src/apps/model/domain-names.ts';
import { appNamePattern, parseInstance, reservedAppNames, reservedProcessNames } from '../../src/apps/model/names.ts';
import { maxInstances, releaseFile, usualStopMs } from '../../src/apps/model/release.ts';
import { appsStateOf, containerName, type UpdateState } from '../../src/apps/model/state.ts';
import { cronFields, cronShortcuts } from '../../src/apps/project/manifest/cron.ts';
import { doorAddress, doorPorts } from '../../src/lithos/doors/api.ts';
import { processOf, releaseOf } from '../support/model-cluster.ts';
import { valueIn } from './policy-value.ts';

/** The members of a union, sorted. The type checker requires all of them. */
function members<Union extends string>(all: Readonly<Record<Union, 1>>): readonly string[] {
  return Object.keys(all).sort();
}

const actions = members<AppAction['action']>({
  deploy: 1,
  expire: 1,
  'copy-data': 1,
  'stage-password': 1,
  sites: 1,
  standby: 1,
  'site-switch': 1,
  takeover: 1,
  recovered: 1,
  switch: 1,
  'run-isolated': 1,
  'run-bare': 1,
  'keep-stopped': 1,
  rollback: 1,
  scale: 1,
  restart: 1,
  pause: 1,
  resume: 1,
  delegate: 1,
  lock: 1,
  unlock: 1,
  purge: 1,
  distrust: 1,
  connection: 1,
  remove: 1,
  run: 1,
  'keep-run': 1,
  stop: 1,
  start: 1,
  'run-detached': 1,
  'run-job': 1,
  'cancel-job': 1,
  'suspend-job': 1,
  'resume-job': 1,
  'end-run': 1,
  move: 1,
  survey: 1,
  promote: 1,
  'rename-volume': 1,
  'remove-volume': 1,
  'unremove-volume': 1,
  'discard-snapshot': 1,
});

const phases = members<NonNullable<UpdateState['phase']>>({
  backing: 1,
  prepare: 1,
  once: 1,
  first: 1,
  switch: 1,
  watch: 1,
  rest: 1,
  serve: 1,
  back: 1,
});

describe('Lua and TypeScript agree on', () => {
  it.each([
    ['the address of doors', 'apps/doors', 'doors.address', doorAddress],
    ['the ports of doors', 'apps/doors', '{ first = first_port, last = last_port }', doorPorts],
    ['the maximum number of instances', 'apps/shape', 'shape.most_instances', maxInstances],
    ['the maximum number of data centres', 'apps/sites', 'most', maxSites],
    ['the site for all names', 'apps/domains', 'domains.all_names', anyDomain],
    ['the actions of an app', 'apps/actions', 'func.keys(of_app)', actions],
    ['the phases of an update', 'apps/update', 'func.keys(phases)', phases],
    ['the shortcuts of cron', 'cron', `require('func').keys(shorthands)`, cronShortcuts.toSorted()],
    [
      'the fields of cron',
      'cron',
      'fields',
      cronFields.map(({ min, max, names }) => ({ low: min, high: max, names: names?.join(' ') })),
    ],
  ])('%s', async (_, module, expression, expected) => {
    expect(await valueIn(module, expression)).toEqual(expected);
  });

  it('the key of the state', async () => {
    const state = { apps: {}, hosts: {}, serial: 1 };
    expect(appsStateOf({ state: { [await valueIn<string>('apps/round', 'rounds.key')]: state } })).toBe(state);
  });

  it('the name of the release file', async () => {
    const runtime = { releases: { shop: { a1: { [releaseFile.replace(/\.json$/, '')]: 'found' } } } };
    expect(await valueIn('apps/releases', `releases.file(given, 'shop', 'a1')`, { input: { runtime } })).toBe('found');
  });

  it('the names of instances and containers', async () => {
    const instance = { process: 'my-web', release: 7, index: 2 };
    const expression = `{ instances.name(given), instances.container({ name = 'shop' }, given) }`;
    const [name, container] = await valueIn<[string, string]>('apps/instances', expression, instance);
    expect([parseInstance(name), containerName('shop', name)]).toEqual([instance, container]);
  });

  it('the names of apps', async () => {
    // The role `hosts` has actions of its own, so its name never reaches this check.
    const reserved = reservedAppNames.filter((name) => name !== 'hosts');
    const names = ['a', '0-a', 'a'.repeat(32), 'a'.repeat(33), '-a', 'A', 'a_b', 'a.b', '', ...reserved];
    const expression =
      'require("stellwerk/func").filter(given, function(name) return not entries.name_problem({ host_list = {} }, name) end)';
    expect(await valueIn('apps/entries', expression, names)).toEqual(
      names.filter((name) => appNamePattern.test(name) && !reserved.includes(name)),
    );
  });

  it.each(reservedProcessNames)('the reserved process name %s', async (name) => {
    const release = releaseOf('a', { processes: { [name]: processOf('a') }, routes: [] });
    expect(await valueIn('apps/shape', 'shape.problem(given)', release)).toBe(`processes.${name}`);
  });

  it('a wait for old instances that covers the stop time which releases omit', async () => {
    expect(await valueIn<number>('apps/verdict', 'stop_ms')).toBeGreaterThan(usualStopMs);
  });
});
