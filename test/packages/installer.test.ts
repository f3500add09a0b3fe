import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { installerText } from '../../scripts/release/installer.mjs';
import { readPublicKey, signRelease, writeChecksums } from '../../scripts/release/sign.mjs';
import { follow } from '../support/running.ts';
import { missingPrograms, skipped } from '../support/skipped.ts';
import { archive, repository } from './place.ts';

const { version } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
const noBusybox = missingPrograms('busybox');

describe('install.sh', { timeout: 120_000 }, () => {
  let [top, site, home, script] = ['', '', '', ''];
  const server = createServer(({ url = '' }, response) => {
    const file = join(site, basename(url));
    if (url.startsWith(`/v${version}/`) && existsSync(file)) response.end(readFileSync(file));
    else response.writeHead(404).end();
  });

  function signWith(name: string): string {
    const file = join(top, name);
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file]);
    const key = readPublicKey(`${file}.pub`);
    writeChecksums(site, key);
    signRelease(site, file);
    return key;
  }
  /** As after `curl … |`. */
  function install(text: string, ...words: readonly string[]) {
    // A release brings its own Node.js, but a checkout does not, and the one in /usr/bin may be too old.
    const PATH = `${words.includes('--from') ? `${dirname(process.execPath)}:` : ''}/usr/bin:/bin`;
    return follow(spawn('sh', ['-s', '--', ...words], { env: { PATH, HOME: home } }), text);
  }
  const installed = () => readdirSync(home, { recursive: true }).sort();
  const run = (name: string, word: string) =>
    execFileSync(join(home, '.local/bin', name), [word], { encoding: 'utf8' });

  beforeEach(async () => {
    top = mkdtempSync(join(tmpdir(), 'installer-'));
    [site, home] = [join(top, 'site'), join(top, "Ada's home")];
    for (const folder of [site, home]) mkdirSync(folder);
    copyFileSync(archive(), join(site, basename(archive())));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v{version}`;
    script = installerText({ version, url, key: signWith('key') });
  });
  afterEach(async () => {
    await once(server.close(), 'close');
    rmSync(top, { recursive: true, force: true });
  });

  it('installs a release, also a second time', async () => {
    for (const _ of [1, 2]) {
      expect(await install(script)).toMatchObject({ code: 0, output: expect.stringContaining('export PATH=') });
      expect(run('stellwerk', '--version')).toContain(version);
      expect(run('vagga', '--help')).toMatch(/usage/i);
      expect(existsSync(join(home, '.local/share/man/man1/stellwerk.1'))).toBe(true);
      expect(readdirSync(join(home, '.local/lib/stellwerk'))).toEqual([basename(archive(), '.tar.gz')]);
    }
  });

  it.skipIf(skipped(noBusybox === null, 'install.sh with BusyBox', noBusybox ?? ''))(
    'needs only the programs of BusyBox and ssh-keygen',
    async () => {
      const bin = join(top, 'bin');
      mkdirSync(bin);
      execFileSync('busybox', ['--install', '-s', bin]);
      symlinkSync('/usr/bin/ssh-keygen', join(bin, 'ssh-keygen'));
      expect(await follow(spawn('sh', [], { env: { PATH: bin, HOME: home } }), script)).toMatchObject({ code: 0 });
      expect(run('stellwerk', '--version')).toContain(version);
    },
  );

  it('links a relative folder although CDPATH is set', async () => {
    const options = { cwd: dirname(repository), env: { PATH: process.env.PATH, HOME: home, CDPATH: '.' } };
    const shell = spawn('sh', ['-s', '--', '--from', basename(repository)], options);
    expect(await follow(shell, script)).toMatchObject({ code: 0 });
    expect(run('stellwerk', '--version')).toContain(version);
  });

  it.each<[string, () => unknown]>([
    ['is not signed by the key of this release', () => signWith('other')],
    ['does not match the signed checksums', () => appendFileSync(join(site, basename(archive())), '\0')],
    ['cannot download', () => rmSync(join(site, 'SHA256SUMS.sig'))],
  ])('installs nothing, and says: %s', async (text, spoil) => {
    spoil();
    expect(await install(script)).toMatchObject({ code: 1, output: expect.stringContaining(text) });
    expect(installed()).toEqual(['.local', '.local/lib', '.local/lib/stellwerk']);
  });

  it('prints a command for PATH that works', async () => {
    const { output } = await install(script, '--prefix', join(home, 'a$b"c'), '--from', repository);
    const line = `${/export PATH=.*/.exec(output)}; stellwerk --version`;
    expect(execFileSync('sh', ['-c', line], { encoding: 'utf8' })).toContain(version);
  });

  it('does nothing if its own download breaks off', async () => {
    for (const end of ['  if [ -n "$folder" ]', ' "$@"']) await install(script.slice(0, script.lastIndexOf(end)));
    expect(installed()).toEqual([]);
  });

  it('links a checkout, but replaces no other program', async () => {
    const template = readFileSync(join(repository, 'packaging/install.sh'), 'utf8');
    expect(await install(template)).toMatchObject({ code: 2, output: expect.stringContaining('npm run link') });
    expect(await install(template, '--from', repository)).toMatchObject({ code: 0 });
    expect(run('stellwerk', '--version')).toContain(version);
    const vagga = join(home, '.local/bin/vagga');
    rmSync(vagga);
    writeFileSync(join(top, 'original'), 'the original');
    symlinkSync(join(top, 'original'), vagga);
    expect(await install(script)).toMatchObject({ code: 1, output: expect.stringContaining('is another program') });
    expect(readFileSync(vagga, 'utf8')).toBe('the original');
  });
});
