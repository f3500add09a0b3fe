import { expect, it } from 'vitest';
import { publishedUi } from '../../../src/apps/model/published-ui.ts';
import { appLines } from '../../../src/cli/apps/status-text.ts';
import { json, type Route } from '../../../src/http/route.ts';
import { ModelCluster } from '../../support/model-cluster.ts';
import { modelCommands } from '../../support/model-commands.ts';

/** The web UI gets no certificate, so `ui publish` does not visit it, and exits with 4. */
async function published() {
  const model = new ModelCluster(1);
  for (const host of model.hosts.values()) host.more = { proxies: '10.0.0.2' };
  const ui = () =>
    publishedUi(model.state, () => [{ domain: '', source: 'acme', notAfter: null, problem: 'it fails' }]);
  const answers = {
    '/v1/ui': () => ({ published: ui() }),
    '/v1/provider': () => ({ provider: { issuer: 'https://id.test' }, redirectUri: `${ui()?.url}/login/callback` }),
  };
  const routes = Object.entries(answers).map(
    ([path, answer]): Route => ({ method: 'GET', path, access: 'read', summary: '', handle: () => json(answer()) }),
  );
  const commands = await modelCommands(model, { routes });
  await commands.exits(4, 'ui publish ui.test');
  return commands;
}

it('ui publish names the new redirect URI of the provider', async () => {
  const { exits } = await published();
  expect(await exits(4, 'ui publish ui.test')).not.toContain('redirect URI');
  expect(await exits(4, 'ui publish ops.test')).toContain('redirect URI https://ops.test/login/callback');
});

it('an app with a login has HTTPS addresses, also if a proxy terminates TLS', async () => {
  const { exits, project, model, app } = await published();
  expect(model.state.hosts.h1?.proxies).toBe('10.0.0.2');
  const cwd = project('shop', { 'stellwerk.yaml': 'http: shop.test\ntls: off\nlogin: team\n' });
  expect(await exits(0, 'deploy', { cwd })).not.toContain('http://');
  expect(JSON.stringify([model.state.apps.shop, await app('shop')])).not.toContain('http://');
  expect(appLines({ ...(await app('shop')), usage: null }, 0)[0]).toContain('https://shop.test   login: team');
});
