import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { signedText } from '../../../src/vagga/build/distro/apt/release.ts';
import { sourceFile } from '../../../src/vagga/build/download.ts';
import { checkOut } from '../../../src/vagga/build/git.ts';
import type { BuildJob } from '../../../src/vagga/build/job.ts';
import { noLock } from '../../../src/vagga/lock/lock-file.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'vagga-sources-'));
  for (const name of ['cache', 'project', 'out']) mkdirSync(join(dir, name));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const job = () =>
  ({
    project: join(dir, 'project'),
    cache: join(dir, 'cache'),
    externalVolumes: new Map<string, string>(),
    environment: new Map<string, string>(),
    lock: noLock,
  }) as unknown as BuildJob;

const [noGit, noGpg] = [missingPrograms('git'), missingPrograms('gpg', 'gpgconf')];

describe.skipIf(skipped(noGit === null, 'default branches', noGit ?? ''))('a git repository without a branch', () => {
  it('uses its default branch, even after a rename', async () => {
    const repository = join(dir, 'project/repository');
    const git = (...args: string[]): void =>
      void execFileSync('git', ['-C', repository, '-c', 'user.name=a', '-c', 'user.email=a@b', ...args], {
        stdio: 'ignore',
      });
    const commit = (text: string): void => {
      writeFileSync(join(repository, 'file'), text);
      git('add', '.');
      git('commit', '-m', text);
    };
    mkdirSync(repository);
    git('init', '--initial-branch', 'master');
    commit('one');
    const take = async (): Promise<string> => {
      await checkOut(job(), { url: './repository', revision: null, branch: null }, join(dir, 'out'));
      return readFileSync(join(dir, 'out/file'), 'utf8');
    };
    expect(await take()).toBe('one');
    git('branch', '-m', 'master', 'main');
    commit('two');
    expect(await take()).toBe('two');
  });
});

describe('a download', () => {
  it('keeps the bytes of the file regardless of Content-Encoding', async () => {
    const bytes = gzipSync('content');
    const server = createServer((_, answer) => {
      answer.writeHead(200, { 'content-type': 'application/x-tar', 'content-encoding': 'x-gzip' });
      answer.end(bytes);
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    try {
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/a.tar.gz`;
      expect(readFileSync(await sourceFile(job(), url, null)).equals(bytes)).toBe(true);
    } finally {
      server.close();
    }
  });
});

describe.skipIf(skipped(noGpg === null, 'expired signatures', noGpg ?? ''))('a signed release', () => {
  it('needs one valid signature and tolerates another by an expired key', async () => {
    const home = join(dir, 'gnupg');
    mkdirSync(home, { mode: 0o700 });
    const gpg = (...args: string[]): void =>
      void execFileSync('gpg', ['--homedir', home, '--batch', '--yes', '--passphrase', '', ...args], {
        stdio: 'ignore',
      });
    const ring = join(dir, 'ring.gpg');
    const read = async (signers: readonly string[]): Promise<string> => {
      const who = signers.flatMap((name) => ['--local-user', name]);
      const past = ['--faked-system-time', '20200102T000000'];
      gpg(...past, ...who, '--clearsign', '--output', join(dir, 'InRelease'), join(dir, 'Release'));
      return signedText(readFileSync(join(dir, 'InRelease')), [ring], 'release x');
    };
    try {
      writeFileSync(join(dir, 'Release'), 'Suite: stable\n');
      gpg('--faked-system-time', '20200101T000000', '--quick-gen-key', 'old@example.test', 'ed25519', 'sign', '1y');
      gpg('--faked-system-time', '20200101T000000', '--quick-gen-key', 'new@example.test', 'ed25519', 'sign', 'never');
      gpg('--export', '--output', ring);
      expect(await read(['old@example.test', 'new@example.test'])).toBe('Suite: stable\n');
      await expect(read(['old@example.test'])).rejects.toThrow('release x: signed by a key that has expired');
    } finally {
      execFileSync('gpgconf', ['--homedir', home, '--kill', 'all']);
    }
  });
});
