// Secrets and restrictions belong to the app, whichever release runs.
import { describe, expect, it } from 'vitest';
import type { RouterRole } from '../../../src/apps/model/sites.ts';
import { specOf } from '../../../src/apps/model/state.ts';
import { connectCluster } from '../../../src/client/cluster.ts';
import { accepted } from '../../support/accepted.ts';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

const manifest = 'port: 8000\ntls: off\ninstances: 1\nupdate: {watch: 2s}\n';
const office = 'allow: [10.1.0.0/16]\n';

async function shop(step?: (model: ModelCluster) => void) {
  const model = new ModelCluster(2);
  const commands = await modelCommands(model, {
    async step(button) {
      const [answer] = await model.round(...(button ? [button] : []));
      step?.(model);
      return answer;
    },
  });
  const cwd = commands.project('shop', {});
  const exits = (code: number, line: string, input = '') => commands.exits(code, line, { cwd, input });
  const serving = () => specOf(model.state.apps.shop as never, model.state.apps.shop?.release);
  return {
    ...commands,
    exits,
    serving,
    deploy(page: string, keys = '', line = 'deploy', code = 0) {
      commands.folder('shop', { 'stellwerk.yaml': manifest + keys, 'bin/page': page });
      return exits(code, line);
    },
    /** As a script does it. */
    async press(button: object) {
      const cluster = await connectCluster(commands.access, []);
      const reply = await cluster.post('/v1/wait_action', { button: { role: 'shop', ...button } });
      cluster.close();
      await commands.clock.sleep(60_000);
      return accepted(reply);
    },
  };
}

function roleOf(model: ModelCluster): RouterRole {
  return (model.parents[0] as unknown as { roles: { router: RouterRole } }).roles.router;
}

function allowedIn(model: ModelCluster) {
  return roleOf(model).sites['shop.apps.test']?.locations['/']?.router?.allow;
}

describe('the secrets of a rollback', () => {
  async function rotated(keys = '') {
    const app = await shop();
    await app.exits(0, 'secrets set shop ADMIN', 'leaked');
    await app.exits(0, 'secrets set shop GUEST', 'former');
    await app.deploy('one', keys);
    const first = app.serving();
    await app.deploy('two', keys);
    await app.exits(0, 'secrets set ADMIN', 'fresh');
    await app.exits(0, 'secrets remove GUEST');
    return { ...app, first, present: app.serving()?.secrets };
  }

  it.each(['rollback', 'rollback r1', 'deploy --release r1'])('are the present ones after "%s"', async (line) => {
    const { exits, serving, first, present } = await rotated();
    expect(await exits(0, line)).toContain('The code of r1 gets a new release with the present secrets.');
    expect([serving()?.image, serving()?.secrets]).toEqual([first?.image, present]);
    expect(await exits(0, 'secrets list')).not.toContain('not applied');
  });

  it.each([{ action: 'rollback' }, { action: 'deploy', release: 1 }])('also for the action %j', async (button) => {
    const { press, serving, first, present } = await rotated();
    expect(await press(button)).toMatchObject({ release: 5, codeOf: 1 });
    expect([serving()?.image, serving()?.secrets]).toEqual([first?.image, present]);
  });

  it('do not push the former code off the list', async () => {
    const { exits, serving, first } = await rotated();
    for (const value of 'abcde') await exits(0, 'secrets set ADMIN', value);
    await exits(0, 'rollback');
    expect(serving()?.image).toBe(first?.image);
  });

  it('are the former ones on request, also for later deployments', async () => {
    const { exits, deploy, serving, first } = await rotated();
    expect(await exits(1, 'rollback r2')).toContain('stellwerk rollback shop r2 --with-secrets');
    await exits(0, 'rollback r2 --with-secrets');
    expect(serving()?.secrets).toEqual(first?.secrets);
    await deploy('three');
    expect(serving()?.secrets).toEqual(first?.secrets);
  });

  it('must include those that the manifest of that code lists', async () => {
    const { exits, serving, first } = await rotated('secrets: [ADMIN, GUEST]\n');
    expect(await exits(1, 'rollback')).toContain('r1 needs the secret GUEST, which was removed.');
    await exits(0, 'secrets set GUEST', 'again');
    await exits(0, 'rollback');
    expect(serving()?.image).toBe(first?.image);
  });

  it('never return through the scheduler alone', async () => {
    const { clock } = await rotated();
    const answer = await clock.press({ role: 'shop', action: 'rollback', to: 1 });
    expect(answer).toEqual({ error: 'r1 does not have the present secrets.', code: 'needs-consent' });
  });
});

it('the list of secrets marks a value that the serving release lacks', async () => {
  const { deploy, exits } = await shop();
  for (const name of ['LISTED', 'OTHER']) await exits(0, `secrets set shop ${name}`, 'value');
  await deploy('one', 'secrets: [LISTED]\n');
  expect(await exits(0, 'secrets list')).toMatch(/^LISTED .*root *\nOTHER .*not applied: r1 lacks this value\n$/);
});

describe('a restriction', () => {
  it('outlasts a rollback', async () => {
    const { deploy, exits, model, serving } = await shop();
    await deploy('one');
    const image = serving()?.image;
    await deploy('two', office);
    await exits(0, 'rollback');
    expect([serving()?.image, allowedIn(model)]).toEqual([image, ['10.1.0.0/16']]);
  });

  it('ends only with consent, and so do the pages that it has hidden', async () => {
    const { deploy, exits, model } = await shop();
    await deploy('salaries', office);
    expect(await deploy('launch', '', 'deploy', 1)).toContain('shop has allow, and this release does not.');
    expect(allowedIn(model)).toEqual(['10.1.0.0/16']);
    await deploy('launch', '', 'deploy --yes');
    expect(await exits(1, 'rollback')).toContain('r1 had allow, which shop no longer has.');
    await exits(0, 'rollback --yes');
    expect(allowedIn(model)).toBeUndefined();
  });

  it.each([
    ['is added', '', office, ['10.1.0.0/16']],
    ['is removed', office, '', ['10.1.0.0/16']],
    ['is widened', office, 'allow: [10.1.0.0/16, 10.2.0.0/16]\n', ['10.1.0.0/16']],
    ['is replaced', office, 'allow: [10.2.0.0/16]\n', ['0.0.0.0']],
  ])('that %s applies for as long as both releases have instances', async (_, before, after, expected) => {
    const seen = new Set<string>();
    const { deploy } = await shop((model) => {
      const own = Object.values(model.state.apps.shop?.instances ?? {});
      const hasOld = own.some(({ release, ready }) => release === 1 && ready);
      if (hasOld && own.some(({ release }) => release === 2)) seen.add(JSON.stringify(allowedIn(model)));
    });
    await deploy('one', before);
    await deploy('two', after, 'deploy --yes');
    expect([...seen]).toEqual([JSON.stringify(expected)]);
  });

  it('reaches all routers before the first instance or file of its release', async () => {
    const order = new Set<string>();
    const { deploy } = await shop((model) => {
      const app = model.state.apps.shop;
      if (Object.values(app?.instances ?? {}).some(({ release }) => release === 2)) order.add('instance');
      if (roleOf(model).files.shop?.[1]) order.add('files');
      if (allowedIn(model)) order.add('restriction');
    });
    await deploy('one', 'static: {/files: bin}\n', 'deploy --yes');
    expect(await deploy('two', `static: {/files: bin}\n${office}`, 'deploy --yes')).toContain(
      'the routers have the new restrictions',
    );
    expect([...order]).toEqual(['restriction', 'instance', 'files']);
  });

  it('leaves no files of a release with another one', async () => {
    const { deploy, model } = await shop();
    await deploy('one', `static: {/files: bin}\n${office}`, 'deploy --yes');
    await deploy('two', 'static: {/files: bin}\n', 'deploy --yes');
    expect(roleOf(model).files.shop).toMatchObject([{ purged: true }]);
  });
});
