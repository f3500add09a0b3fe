import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { appsLibrary } from '../../src/apps/policy/library.ts';
import { appsPolicy } from '../../src/apps/policy/policy.ts';
import type { JsonObject } from '../../src/base/json.ts';
import { namePattern } from '../../src/lithos/config/common.ts';
import { readMetadata } from '../../src/verwalter/configuration/metadata.ts';
import { rolesOfNode } from '../../src/verwalter/render/variables.ts';
import { readSources } from '../../src/verwalter/scheduler/sources.ts';
import { ModelCluster, releaseOf } from '../support/model-cluster.ts';

const { dropped, keep } = appsPolicy;
const key = 'stellwerk/apps';
let deployed: JsonObject;
let original: ModelCluster;

/** A cluster with the apps blog and wiki. */
function cluster(): ModelCluster {
  const model = new ModelCluster(2);
  for (const app of ['blog', 'wiki']) model.upload(releaseOf('v1', { app }));
  if (original !== undefined)
    Object.assign(model, { parents: [deployed], nowMs: original.nowMs, hosts: structuredClone(original.hosts) });
  return model;
}

const running = ({ hosts }: ModelCluster): string[] => [...hosts.values()].flatMap((host) => [...host.running.keys()]);

beforeAll(async () => {
  const model = cluster();
  await model.round(...['blog', 'wiki'].map((role) => ({ role, action: 'deploy', release: 'v1' })));
  for (let round = 0; round < 8; round++) {
    model.nowMs += 10_000;
    await model.round();
  }
  expect(running(model)).toHaveLength(6);
  [original, deployed] = [model, model.parents[0] ?? {}];
});

describe('a scheduler that drops apps', () => {
  const withoutWiki = (): JsonObject => {
    const { wiki: _, ...apps } = original.state.apps;
    return { ...deployed, state: { [key]: { ...original.state, apps } } } as unknown as JsonObject;
  };

  it.each<[string, () => JsonObject, string[]]>([
    ['everything', () => ({}), ['blog', 'wiki']],
    ['only the state', () => ({ ...deployed, state: {} }), ['blog', 'wiki']],
    ['only the roles', () => ({ ...deployed, roles: {} }), ['blog', 'wiki']],
    ['only the nodes', () => ({ ...deployed, nodes: {} }), ['blog', 'wiki']],
    ['one app', withoutWiki, ['wiki']],
  ])('is noticed once if it drops %s, and the apps return without it', async (_, output, names) => {
    expect(dropped([deployed], output())).toEqual(names);
    const applied = keep([deployed], output());
    expect(dropped([applied], output())).toEqual([]);
    expect(keep([applied], output())).toEqual(applied);
    const model = cluster();
    model.parents = [applied];
    await model.round();
    expect(running(model)).toEqual(running(original));
    expect(dropped(model.parents, output())).toEqual(names);
  });

  it('leaves no instance ready', () => {
    expect(JSON.stringify(deployed)).toContain('"ready":true');
    expect(JSON.stringify(keep([deployed], {}))).not.toContain('"ready":true');
  });

  it('is not held for removed apps, and its schedule stays as it is', async () => {
    const model = cluster();
    for (let round = 0; round < 8; round++) {
      const { parents } = model;
      model.nowMs += 30_000;
      await model.round(...(round === 0 ? ['blog', 'wiki'].map((role) => ({ role, action: 'remove' })) : []));
      expect(dropped(parents, model.parents[0] ?? {})).toEqual([]);
    }
    const own = { roles: {} };
    expect(dropped([...model.parents, deployed], own)).toEqual([]);
    expect(keep([...model.parents, deployed], own)).toBe(own);
  });
});

const folder = join(import.meta.dirname, '../../examples/schedulers');

it.each(readdirSync(folder).filter((name) => name !== 'README.md'))('the example %s runs beside apps', async (name) => {
  const [model, reference] = [cluster(), cluster()];
  const { data } = readMetadata(join(folder, name, 'runtime'));
  model.sources = readSources(join(folder, name), appsLibrary).files;
  for (const each of [model, reference]) {
    each.input = (buttons) => {
      const input = ModelCluster.prototype.input.call(each, buttons);
      return { ...input, current_id: 'h1', metrics: {}, runtime: { ...(input.runtime as JsonObject), ...data } };
    };
  }
  // The examples copy the entry of a silent node, which must not bring back its instances.
  for (const isDead of [false, true]) {
    for (const each of [model, reference]) {
      Object.assign(each.hosts.get('h2') ?? {}, { isDead });
      await each.round();
    }
    expect(model.state).toEqual(reference.state);
    expect(model.parents[0]?.nodes).toMatchObject(reference.parents[0]?.nodes as JsonObject);
    expect(Object.keys(model.parents[0]?.roles ?? {}).length).toBeGreaterThan(3);
  }
  const daemons = [...rolesOfNode(model.parents[0] ?? {}, 'h1').values()].flatMap((role) =>
    Object.keys(role.daemons ?? {}),
  );
  expect(
    daemons.filter((daemon) => !namePattern.test(daemon)),
    'names that lithos refuses',
  ).toEqual([]);
});
