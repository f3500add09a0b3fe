import { rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { exposureFindings } from '../../../src/agent/problems/exposure.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import { privateFiles } from '../../../src/apps/project/private-files.ts';
import { exposureWatch } from '../../../src/apps/router/exposure.ts';
import { servedFiles } from '../../../src/apps/router/served-files.ts';
import { ensureText } from '../../../src/apps/setup/files.ts';
import { scratchFolder } from '../../support/scratch.ts';
import { until } from '../../support/until.ts';

function folderWith(files: Readonly<Record<string, string>>): string {
  const { dir, remove } = scratchFolder('exposure-');
  onTestFinished(remove);
  for (const [path, text] of Object.entries({ 'index.html': '', ...files })) ensureText(join(dir, path), text);
  return dir;
}

const server = "require('node:http').createServer().listen(80)";

describe('the private files of a folder', () => {
  it.each<[Record<string, string>, readonly string[]]>([
    [
      { 'server.js': server, 'config.json': '', 'data/app.db': '', 'a.css': '' },
      ['config.json', 'data/app.db', 'server.js'],
    ],
    [{ 'api/mail.php': '', 'backup.sql.gz': '' }, ['backup.sql.gz', 'api/mail.php']],
    [{ '.env': '', '.env.example': '', 'config.json': '' }, ['.env']],
    [{ 'a.pem': '-----BEGIN EC PRIVATE KEY-----', 'ca.pem': '-----BEGIN CERTIFICATE-----' }, ['a.pem']],
    [{ 'package.json': '{"scripts": {"lint": "x"}}', 'app.js': 'alert(1)', 'config.json': '', 'README.md': '' }, []],
  ])('%j are %j', (files, expected) => {
    expect(privateFiles(servedFiles(folderWith(files)))).toEqual(expected);
  });

  it('do not include what a symbolic link leads to', () => {
    const [site, outside] = [folderWith({}), folderWith({ 'server.js': server, id_rsa: '' })];
    symlinkSync(outside, join(site, 'up'));
    symlinkSync(join(outside, 'server.js'), join(site, 'server.js'));
    expect(privateFiles(servedFiles(site))).toEqual([]);
    expect(servedFiles(site).text('up/server.js')).toBe('');
  });

  it('are searched once', async () => {
    const linked = {
      app: 'chat',
      image: 'a',
      path: '/',
      folder: folderWith({ 'server.js': server }),
      id: 'chat',
      isConfirmed: false,
    };
    const watch = exposureWatch(folderWith({}), expect.fail);
    watch.follow([linked]);
    await until(() => watch.current().length > 0);
    rmSync(join(linked.folder, 'server.js'));
    watch.follow([{ ...linked }]);
    expect(watch.current()).toEqual([{ app: 'chat', image: 'a', path: '/', files: ['server.js'] }]);
    watch.follow([{ ...linked, isConfirmed: true }]);
    expect(watch.current()).toEqual([]);
    watch.follow([]);
    expect(watch.current()).toEqual([]);
  });
});

describe('the problem', () => {
  function findings(image: string) {
    const chat = { release: 2, since: 1000, specs: { r2: { image: 'now' } }, old_files: { image: 'old' } };
    const exposures = [{ app: 'chat', image, path: '/docs', files: ['config.json', 'server.js'] }];
    const held = { apps: { chat } } as unknown as AppsState;
    return exposureFindings({ apps: { host: [], router: [], state: null, held, exposures } });
  }

  it('names the files by their URL path', () => {
    expect(findings('now')).toMatchObject([
      {
        app: 'chat',
        message: 'chat has source or private files, which the router withholds: /docs/config.json, /docs/server.js',
      },
    ]);
  });

  it('spares a former release, and one that does not serve yet', () => {
    expect([...findings('old'), ...findings('coming')]).toEqual([]);
  });
});
