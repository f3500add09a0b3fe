import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { RouterRole } from '../../../src/apps/model/sites.ts';
import { modelCommands } from '../../support/model-commands.ts';

async function site(files: Readonly<Record<string, string>>, line = 'deploy') {
  const commands = await modelCommands();
  const cwd = commands.folder('site', { 'index.html': 'one', ...files });
  const output = await commands.exits(0, line, { cwd });
  const role = () => (commands.model.parents[0] as unknown as { roles: { router: RouterRole } }).roles.router;
  return {
    ...commands,
    cwd,
    output,
    role,
    served: () => role().files.site?.map((each) => each.static) ?? [],
    deploy(changed: Readonly<Record<string, string>>) {
      commands.folder('site', changed);
      return commands.exits(0, 'deploy', { cwd });
    },
  };
}

describe('the files of a former release', () => {
  it('supply only assets, and end with a purge', async () => {
    const { deploy, exits, cwd, served, role, clock } = await site({ 'old.html': '' });
    await deploy({ 'index.html': 'two' });
    rmSync(join(cwd, 'old.html'));
    await deploy({});
    expect(role().files.site?.map(({ former }) => former)).toEqual([undefined, true]);
    expect(served()).toHaveLength(2);
    expect(await exits(0, 'apps purge site')).toBe('site serves only the files of r3.\n');
    await clock.sleep(5_000);
    expect(role().files.site).toMatchObject([{ purged: true }]);
    await deploy({ 'index.html': 'three' });
    expect(role().files.site?.map(({ purged }) => purged)).toEqual([undefined, undefined]);
  });

  it('may stay on a host that does not answer', async () => {
    const { exits, model } = await site({});
    for (const [name, host] of model.hosts) host.isDead = name === 'h3';
    expect(await exits(4, 'apps purge site')).toContain('h3 does not answer');
  });

  it('end at once if the path gets another folder', async () => {
    const { deploy, served } = await site({ 'public/index.html': '' });
    expect(await deploy({ 'stellwerk.yaml': 'static: {/: public}\n' })).not.toContain('purge');
    expect(served()).toEqual([{ '/': '/work/public' }]);
  });

  it('do not return after the site has been a program', async () => {
    const { deploy, served, project, cwd } = await site({});
    project('site', {});
    await deploy({});
    expect(served()).toEqual([]);
    for (const name of ['config', 'bin']) rmSync(join(cwd, name), { recursive: true });
    await deploy({ 'index.html': 'new' });
    expect(served()).toHaveLength(1);
  });
});

it.each([
  ['', { 404: '/404.html' }],
  ['http: site.test/docs\ntls: off', { 404: '/docs/404.html' }],
  ['static: {/: dist}', { 404: '/404.html' }],
  ['static: {/: bare}', undefined],
  ['error-pages: {503: /index.html}', { 404: '/404.html', 503: '/index.html' }],
  ['error-pages: {404: /index.html}', { 404: '/index.html' }],
  ['fallback: /index.html', undefined],
])('a site with 404.html and "%s" gets the pages %j', async (manifest, pages) => {
  const { model } = await site({ '404.html': '', 'dist/404.html': '', 'bare/a': '', 'stellwerk.yaml': manifest });
  expect(model.state.apps.site?.specs.r1?.router?.errorPages).toEqual(pages);
});

it('private files in a folder that the manifest names are a question, which is asked once', async () => {
  const { model, deploy, exits, cwd, role } = await site({ 'a/index.html': '', 'stellwerk.yaml': 'static: {/: a}\n' });
  await expect(deploy({ 'a/backup.sql': '' })).rejects.toThrow(
    /static.\/ publishes source or private files: backup.sql.*--yes/s,
  );
  await exits(0, 'deploy --yes', { cwd });
  expect(role().files.site?.[0]?.confirmedFolders).toEqual(['/']);
  expect(await deploy({ 'a/index.html': 'two' })).not.toContain('warning');
  expect(await deploy({ 'b/page.html': '', 'stellwerk.yaml': 'static: {/: b}\n' })).not.toContain('warning');
  expect(model.state.apps.site?.specs.r4).not.toHaveProperty('confirmedFolders');
});

describe('an app that serves its folder', () => {
  it.each(['id_rsa', 'contact.php'])('is refused if %s would become public', async (name) => {
    const { deploy, model } = await site({});
    await expect(deploy({ [name]: '' })).rejects.toThrow(`This deployment would publish ${name}.`);
    expect(model.state.apps.site?.release).toBe(1);
  });

  it('is refused for private files that are public already', async () => {
    const { deploy } = await site({ 'büro.php': '', 'stellwerk.yaml': 'static: {/: .}\n' }, 'deploy --yes');
    await expect(deploy({ 'stellwerk.yaml': '' })).rejects.toThrow('This deployment would publish büro.php.');
  });
});

it.each(['config.json', 'conn.php', 'db.js'])('an app that publishes %s gets no new password unasked', async (name) => {
  const files = { 'a.php': '', [name]: 'module.exports = 1', 'stellwerk.yaml': 'static: {/: .}\n' };
  const { deploy } = await site(files, 'deploy --yes');
  await deploy({ 'index.html': 'edited' });
  await expect(deploy({ [name]: 'module.exports = 2' })).rejects.toThrow(`private files: ${name}.`);
});

it('a rollback names the release that serves', async () => {
  const { deploy, exits } = await site({});
  await deploy({ 'index.html': 'two' });
  expect(await exits(0, 'rollback site')).toContain('r1 serves again after');
});

it('a rollback names the private files that it publishes again', async () => {
  const { deploy, exits, cwd } = await site(
    {
      'a/prod.env': 'KEY=a',
      'old.html': '',
      'stellwerk.yaml': 'static: {/: .}\n',
    },
    'deploy --yes',
  );
  for (const name of ['a/prod.env', 'old.html']) rmSync(join(cwd, name));
  await deploy({});
  expect(await exits(1, 'deploy --release r1 --strict', { cwd })).toMatch(/look private.*prod.env.*--strict stops/s);
  expect(await exits(0, 'rollback site --yes')).toContain(
    'warning: r1 publishes files that look private, and that r2 does not publish: /a/prod.env.',
  );
  expect(await exits(0, 'rollback site r2')).not.toContain('warning');
});

it('a promotion names the private files that only the stage publishes', async () => {
  const { exits, folder, cwd } = await site({});
  folder('site', { 'conn.php': '', 'stellwerk.yaml': 'static: {/: .}\n' });
  await exits(0, 'deploy --stage test --yes', { cwd });
  expect(await exits(1, 'releases promote test production --strict', { cwd })).toMatch(
    /look private.*conn.php.*--strict stops/s,
  );
});

it('an app that publishes its package list and a tool script may change them', async () => {
  const list = (version: string) => JSON.stringify({ dependencies: { express: version } });
  const files = { 'package.json': list('4'), 'deploy.sh': 'a', 'stellwerk.yaml': 'static: {/: .}\n' };
  const { deploy } = await site(files, 'deploy --yes');
  expect(await deploy({ 'package.json': list('5'), 'deploy.sh': 'b' })).not.toContain('warning');
  await expect(deploy({ 'backup.sh': '' })).rejects.toThrow('private files: backup.sh.');
});

it('a strict promotion accepts the files that the deployment has found harmless', async () => {
  const { exits, folder, cwd } = await site({});
  folder('site', { 'ca.pem': '-----BEGIN CERTIFICATE-----', 'studio.env': '{}' });
  await exits(0, 'deploy --stage test --strict', { cwd });
  expect(await exits(0, 'releases promote test production --strict', { cwd })).not.toContain('look private');
});
