import { join } from 'node:path';
import { Ajv } from 'ajv';
import { beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { buildStage } from '../../../src/apps/deployment/stage.ts';
import { keptImagesOf } from '../../../src/apps/model/contents.ts';
import type { Release } from '../../../src/apps/model/release.ts';
import { type Project, projectAt } from '../../../src/apps/project/locate.ts';
import { manifestJsonSchema } from '../../../src/apps/project/manifest/reference.ts';
import { stagedProject } from '../../../src/apps/project/stages/manifest.ts';
import { promoted, type Target } from '../../../src/apps/project/stages/variants.ts';
import { convert } from './compose/converted.ts';
import { writeArchive } from './oci-archive.ts';
import { build, folder, lithosImage, useProjectFolder, write } from './project-folder.ts';

useProjectFolder();
beforeEach(async () => {
  write({ ...lithosImage, 'config/api.yaml': 'executable: /bin/server' });
  const entries = ['bin/serve', 'bin/sh'].map((name) => ({ name, mode: 0o755, content: 'y' }));
  await writeArchive(join(folder, 'app.tar'), { Cmd: ['serve'] }, entries);
});

async function stageOf(base: Project, stage: string, manifest = '') {
  const project = stagedProject(base, stage);
  const built = await build(manifest, [], { project }, (context, settings) => buildStage(context, base, settings));
  const promote = (target: Partial<Target> = {}) =>
    promoted(built.content.promotion!, { app: 'shop', stage: 'production', old: null, secrets: {}, ...target });
  return { ...built, promote, notes: project.stage?.notes.join('\n') };
}

async function staged(manifest: string, stage = 'pr-12') {
  write({ 'stellwerk.yaml': manifest });
  return stageOf(projectAt(folder), stage, manifest);
}

const shop = `http: [example.com, example.org/shop]
redirects: www.example.com
tls: own
publish: "2222:22"
reaches: billing/api
instances: {min: 2, max: 9, requests: 50/s}
environ: {DB: production, TZ: UTC}
processes:
  api: {http: api.example.com, environ: {DB: also-production}}
jobs:
  bill: {run: /bin/server bill, at: "@daily"}
`;
const stages = `stages:
  "*": {environ: {DB: test}, instances: {min: 0}}
  pr-*:
    memory: 64Mi
    processes: {db: {image: ./app.tar}}
  staging:
    http: staging.example.com
    reaches: billing_staging/api
    publish: "2223:22"
    secrets: [TOKEN]
    jobs: {bill: {at: "@hourly"}}
`;

describe('the release of a stage', () => {
  it('has neither the addresses and ports of production, nor its access to other apps, nor its jobs', async () => {
    const { content, notes } = await staged(shop);
    expect(content).toMatchObject({ redirects: [], tls: 'auto' });
    expect(content.jobs).toEqual({});
    expect(content.routes).toEqual(['/', '/shop'].map((path) => ({ path, process: 'web' })));
    expect(content.processes.web).not.toHaveProperty('publish');
    expect([content.processes.web?.reaches, content.shell?.reaches]).toEqual([[], []]);
    for (const lack of ['an address for api', 'the port 2222:22/tcp', 'web to billing/api', 'the job bill'])
      expect(notes).toContain(lack);
  });

  it('has the keys of all matching entries, and the plan names their lines', async () => {
    const { content, configOf, settings } = await staged(shop + stages);
    const { web, api, db } = content.processes;
    expect(web).toMatchObject({ memory: 2 ** 26, autoscale: { min: 0, max: 1 } });
    expect(web?.autoscale).not.toHaveProperty('requests');
    for (const each of [web, api, db])
      expect(Object.fromEntries(configOf(each).environ)).toMatchObject({ DB: 'test', TZ: 'UTC' });
    const origins = Object.fromEntries(settings.map(({ path, origin }) => [path.join('.'), origin]));
    expect(origins).toMatchObject({
      'processes.web.memory': 'stellwerk.yaml:15',
      'processes.api.environ.DB': 'stellwerk.yaml:13',
      'processes.api.environ.TZ': 'stellwerk.yaml:7',
    });
    expect(
      new Ajv({ allowUnionTypes: true, strictTypes: false }).validate(manifestJsonSchema(), parse(shop + stages)),
    ).toBe(true);
  });

  it('gives its connections to the processes that do not decline them', async () => {
    const { content } = await staged(
      shop.replace('processes:', 'processes:\n  mailer: {reaches: []}') + stages,
      'staging',
    );
    expect(content.processes).toMatchObject({ api: { reaches: ['billing_staging/api'] }, mailer: { reaches: [] } });
  });

  it('gets what its own keys ask for', async () => {
    const { content } = await staged(shop + stages, 'staging');
    expect(content.routes).toEqual([
      { domain: 'staging.example.com', path: '/', process: 'web' },
      { path: '/', process: 'api' },
    ]);
    expect(content.processes.web).toMatchObject({ reaches: ['billing_staging/api'], publish: [{ port: 2223 }] });
    expect(content.jobs.bill?.at).toBe('@hourly');
    expect(content.processes).not.toHaveProperty('db');
  });

  it.each([
    ['x: {http: example.org/test}', 'stages.x.http: example.org belongs to production'],
    ['x: {processes: {api: {http: www.example.com}}}', 'stages.x.processes.api.http: www.example.com belongs to'],
    ['x: {redirects: example.com}', 'stages.x.redirects: example.com belongs to production'],
    ['x: {publish: "2222:80"}', 'stages.x.publish: the port 2222 belongs to production'],
    ['x: {image: redis}', 'stages.x.image: all stages run the same images'],
    ['x: {processes: {api: {files: []}}}', 'stages.x.processes.api.files: all stages run the same images'],
    ['x: {processes: {apj: {memory: 1Gi}}}', 'stages.x.processes.apj: the app has only web, api;'],
    ['x: {jobs: {other: {run: x}}}', 'stages.x.jobs.other: the app has only bill; a further job needs at'],
    ['x: {memroy: 1Gi}', 'stages.x.memroy: unknown key in a stage'],
    ['x: {instances: {min: 3, max: 2}}', 'stages.x.instances.min: 3 is more than max'],
    ['x: {storage: {none: {copies: 0}}}', 'stages.x.storage.none: no program has this volume'],
    ['production: {}', 'stages.production: the top level describes production'],
  ])('is refused with file, line and key for %s', async (entry, message) => {
    const error = await staged(`${shop}stages:\n  ${entry}\n`, 'x').then(String, (it: Error) => it.message);
    expect(error).toMatch(/^stellwerk\.yaml:13:/);
    expect(error).toContain(message);
  });

  it('names the configs of its own stage for a shared volume', async () => {
    const manifest =
      'volumes: {/data: data}\nprocesses: {api: {volumes: {/data: data}}}\nstages: {pr-*: {memory: 64Mi}}';
    const { content, configOf, promote } = await staged(manifest);
    for (const { web, api } of [content.processes, promote().content.processes])
      expect([web, api].map((each) => configOf(each).sharedVolumes.get('data')?.with)).toEqual([
        [api?.config],
        [web?.config],
      ]);
  });
});

describe('a promotion', () => {
  it('runs the images of the stage with the settings of production', async () => {
    const usual = await build(shop + stages);
    const { content, configOf, promote } = await staged(shop + stages);
    const { secrets: _, ...result } = promote().content;
    const withoutImages = (value: object) =>
      JSON.stringify(value, (key, each) => (key === 'plainImage' ? undefined : each)).replaceAll(/"image":"\w+"/g, '');
    expect(withoutImages(result)).toBe(withoutImages(usual.content));
    for (const name of ['web', 'api']) {
      expect(result.processes[name]?.image).toBe(content.processes[name]?.image);
      expect(configOf(result.processes[name])).toEqual(usual.configOf(usual.content.processes[name]));
    }
  });

  it('changes no image of production if the stages change no container', async () => {
    const usual = await build(shop);
    expect((await staged(shop)).promote().content).toEqual({ ...usual.content, secrets: {} });
  });

  it('gives another stage what a deployment would give it, and needs its secrets', async () => {
    const { promote, content } = await staged(shop + stages, 'qa');
    const target = { app: 'shop_staging', stage: 'staging' };
    expect(promote(target).lacks).toEqual([expect.stringContaining('stellwerk secrets set shop_staging TOKEN')]);
    const stored = { sealed: 'own', at: 1, by: 'anna' };
    const result = promote({ ...target, secrets: { TOKEN: stored, OTHER: stored } });
    expect(result.content).toEqual({ ...(await staged(shop + stages, 'staging')).content, secrets: { TOKEN: 'own' } });
    // The hosts must keep the image that only previews use.
    expect(keptImagesOf(content as Release)).toContain(promote({ stage: 'pr-1' }).content.processes.db?.image);
  });

  it('takes no value of an env file along', async () => {
    const stack = `services:
  shop: {image: ./app.tar, ports: ["80:8000"], environment: {KEY: "\${KEY}", MODE: live}, x-stellwerk: {http: example.com}}
x-stellwerk: {stages: {staging: {environ: {MODE: test}, instances: 1}}}`;
    write({ '.env': 'KEY=live-key' });
    const old = { ...(await build('', [], { project: (await convert(stack)).project })).content } as Release;
    write({ '.env': 'KEY=test-key' });
    const { content, configOf, promote } = await stageOf((await convert(stack)).project, 'staging');
    expect(content).toMatchObject({ routes: [{ path: '/', process: 'shop' }], processes: { shop: { instances: 1 } } });
    expect(content.routes[0]).not.toHaveProperty('domain');
    expect(configOf(content.processes.shop).environ.get('MODE')).toBe('test');

    const result = promote({ old });
    expect(result).toMatchObject({ kept: ['KEY'], lacks: [], content: { routes: [{ domain: 'example.com' }] } });
    expect(result.content.processes.shop?.sealed).toEqual(old.processes.shop?.sealed);
    expect(configOf(result.content.processes.shop).environ.get('MODE')).toBe('live');
    expect(promote().lacks).toEqual([expect.stringContaining('shop has no value for KEY')]);
    const bySecret = promote({ secrets: { KEY: { sealed: 'own', at: 1, by: 'anna' } } });
    expect([bySecret.lacks, bySecret.content.processes.shop?.sealed]).toEqual([[], {}]);
  });
});
