import { describe, expect, it } from 'vitest';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

const start = () => modelCommands(new ModelCluster(3), { people: { anna: 'act:shop' } });

describe('scale', () => {
  it('holds until the manifest changes its number', async () => {
    const { exits, project, app } = await start();
    const shop = (version: string, instances: number) => ({
      as: 'anna',
      cwd: project('shop', { version, 'stellwerk.yaml': `instances: ${instances}\nmemory: 32Mi\ncpu: 0.01\n` }),
    });
    const anna = shop('v1', 4);
    await exits(0, 'deploy', anna);
    expect(await exits(0, 'scale web=6', anna)).toContain('shop/web: 6 of 6 ready   h1 2, h2 2, h3 2');
    await exits(0, 'deploy', shop('v2', 4));
    expect(await exits(0, 'status', anna)).toContain('6 of 6 (scale, by anna; stellwerk.yaml says 4)');
    await exits(0, 'deploy', shop('v2', 3));
    expect((await app('shop')).processes[0]).toMatchObject({ wanted: 3, ready: 3, scaled: null });
    expect(await exits(1, 'scale shop wbe=2')).toContain('did you mean web?');
  });

  it('waits until its deadline for instances that do not become ready', async () => {
    const { exits, project, model, clock } = await start();
    await exits(0, 'deploy', { cwd: project('shop', { 'stellwerk.yaml': 'instances: 1\n' }) });
    for (const host of model.hosts.values()) host.isStuck = true;
    const startMs = clock.nowMs();
    expect(await exits(4, 'scale shop web=2 --deadline 40s')).toContain('shop/web: 1 of 2 ready');
    // The action takes one round.
    expect(clock.nowMs() - startMs).toBeGreaterThanOrEqual(40_000);
    expect(clock.nowMs() - startMs).toBeLessThanOrEqual(41_000);
  });

  it('exits with 2 for an unknown option', async () => {
    const { exits } = await start();
    expect(await exits(2, 'scale shop web=2 --sooner')).toContain("unknown option '--sooner'");
  });
});

describe('a domain of another app', () => {
  it('needs a delegation, and moves only for a person with both apps', async () => {
    const { exits, project } = await start();
    const claiming = (app: string, http: string) => ({
      cwd: project(app, { 'stellwerk.yaml': `http: ${http}\ninstances: 1\ntls: off\n` }),
    });
    await exits(0, 'deploy', claiming('shop', 'shop.test'));
    await exits(0, 'deploy', claiming('news', 'news.test'));
    const asAnna = (code: number, http: string, more = '') =>
      exits(code, `deploy --plan${more}`, { as: 'anna', ...claiming('shop', http) });
    expect(await asAnna(1, 'news.test/shop')).toContain('stellwerk domains delegate news news.test/shop shop');
    expect(await asAnna(1, 'news.test', ' --take-from news')).toContain('the right to act on both news and shop');
    await exits(0, 'domains delegate news news.test/shop shop');
    await asAnna(0, 'news.test/shop');

    const taken = await exits(0, 'deploy --take-from news', claiming('next', 'news.test'));
    expect(taken).toContain('news.test moves here from news');
    expect(await exits(0, 'status news')).toContain('news.test has moved to the app next');
    for (const name of ['next', 'news']) await exits(0, `apps remove ${name}`);
  });
});
