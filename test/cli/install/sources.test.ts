import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { writeChecksums } from '../../../scripts/release/sign.mjs';
import type { PackageOption } from '../../../src/cli/install/package-option.ts';
import { planInstallations, presentVersion } from '../../../src/cli/install/setup-plan.ts';
import { releaseNamespace, verifiedChecksums } from '../../../src/cli/install/sources/checksums.ts';
import { chooseSource } from '../../../src/cli/install/sources/choose.ts';
import { keptBuildNotes, readPackages } from '../../../src/cli/install/sources/source.ts';
import { planUpgrade } from '../../../src/cli/install/upgrade-plan.ts';
import { UsageError } from '../../../src/client/exits.ts';
import { httpClient } from '../../../src/http/download/client.ts';
import { generateKey } from '../../../src/ssh/private-key.ts';
import { fingerprintOf, keyText } from '../../../src/ssh/public-key.ts';
import { signText } from '../../../src/ssh/signature.ts';
import { fresh, member } from './hosts.ts';

const [key, otherKey] = [generateKey(), generateKey()];
let top: string;
let url: string;
let said: string[];
let requests: string[];
let answers: Record<string, (response: ServerResponse) => void>;

const at = (path: string): string => join(top, path);
const deb = (version: string): string => `stellwerk_${version}-1_amd64.deb`;
const server = createServer(({ url: path = '' }, response) => {
  requests.push(path);
  if (answers[path] !== undefined) answers[path](response);
  else if (existsSync(at(path))) response.end(readFileSync(at(path)));
  else response.writeHead(404).end();
});

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => void server.close());
beforeEach(() => {
  top = realpathSync(mkdtempSync(join(tmpdir(), 'sources-')));
  [said, requests, answers] = [[], [], {}];
  write('program/package.json', '{ "version": "1.2.0" }');
  write('home/key.pub', key.line);
});
afterEach(() => rmSync(top, { recursive: true }));

function write(path: string, content: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), content);
}

function publish(version: string, signer = key, purpose = releaseNamespace) {
  write(`v${version}/${deb(version)}`, `deb ${version}`);
  write(`v${version}/stellwerk-${version}-1.aarch64.rpm`, `rpm ${version}`);
  writeChecksums(at(`v${version}`), signer.line);
  const signed = signText(readFileSync(at(`v${version}/SHA256SUMS`), 'utf8'), signer, purpose);
  write(`v${version}/SHA256SUMS.sig`, signed.signature);
  return signed;
}

function sourceOf(options: PackageOption, cwd = 'home') {
  return chooseSource(options, { root: at('program'), cwd: at(cwd), say: (line) => said.push(line) });
}

/** The contents that `setup` would send. */
async function sent(options: PackageOption = {}, hosts = [fresh(1)], cwd = 'home'): Promise<readonly string[]> {
  const source = await sourceOf(options, cwd);
  const { installations } = planInstallations(hosts, source.list(presentVersion(hosts)), undefined);
  return [...(await readPackages(source, installations)).values()].map(String);
}

describe('a released Stellwerk', () => {
  const path = `/v1.2.0/${deb('1.2.0')}`;
  beforeEach(() => {
    write('program/keys/release.json', JSON.stringify({ url: `${url}/v{version}`, key: key.line }));
    for (const version of ['1.1.0', '1.2.0', '1.3.0']) publish(version);
  });

  it('downloads its own version, once for each kind of host', async () => {
    const hosts = [fresh(1), fresh(2), fresh(3, { format: 'rpm', architecture: 'aarch64' })];
    expect(await sent({}, hosts)).toEqual(['deb 1.2.0', 'rpm 1.2.0']);
    expect(requests.filter((each) => each === path)).toHaveLength(1);
  });

  it('downloads the version of the cluster for a new host, and nothing for members', async () => {
    expect([await sent({}, [member(1, '1.1.0')]), requests]).toEqual([[], []]);
    expect(await sent({}, [member(1, '1.1.0'), fresh(2)])).toEqual(['deb 1.1.0']);
  });

  it('downloads a named version, but downgrades only if asked', async () => {
    expect(await sent({ releaseVersion: '1.3.0' })).toEqual(['deb 1.3.0']);
    const older = (await sourceOf({ releaseVersion: '1.1.0' })).list();
    expect(() => planUpgrade([{ host: member(1, '1.2.0'), status: null }], older, false)).toThrow('add --downgrade');
  });

  it('prefers a file in the current folder with a warning, unless an option asks for a download', async () => {
    write(`home/${deb('1.1.0')}`, 'local');
    expect([await sent(), requests, said]).toEqual([
      ['local'],
      [],
      [expect.stringContaining('selects version 1.1.0. To use 1.2.0'), expect.stringContaining('without a check')],
    ]);
    expect(await sent({ releaseVersion: '1.2.0' })).toEqual(['deb 1.2.0']);
  });

  it('verifies a file in the current folder if the signed checksums are beside it', async () => {
    const local = () => sent({}, [fresh(1)], 'v1.2.0');
    expect([await local(), requests, said]).toEqual([['deb 1.2.0'], [], [expect.stringContaining('is signed by')]]);
    write(path, 'other');
    await expect(local()).rejects.toThrow(/^nothing was changed.*is incomplete or was changed/s);
    publish('1.2.0', otherKey);
    await expect(local()).rejects.toThrow('has no valid signature by the release key');
  });

  it('names the option that conflicts with the version of the cluster, and repeats it in the advice to upgrade', async () => {
    const packages = (await sourceOf({ releaseVersion: '1.3.0' })).list('1.2.0');
    const plan = (...more: ReturnType<typeof fresh>[]) =>
      planInstallations([member(1, '1.2.0'), ...more], packages, undefined, ['--release-version', '1.3.0']);
    expect(() => plan(fresh(2))).toThrow(
      'new hosts get version 1.2.0, which the others have, so omit --release-version',
    );
    expect(plan().notes).toEqual([expect.stringContaining('"stellwerk hosts upgrade --release-version 1.3.0"')]);
  });

  it('gives up on a server that stops sending, and reports each new attempt', async () => {
    answers[path] = (response) => response.writeHead(200, { 'content-length': 9 }).write('deb');
    const fetcher = httpClient(new Map(), { idleMs: 1, onRetry: (reason) => said.push(reason) });
    const reason = /the server (has stopped sending|does not answer)/;
    await expect(fetcher.bytes(`${url}${path}`).finally(fetcher.close)).rejects.toThrow(reason);
    expect(said).toEqual([expect.stringMatching(reason), expect.stringMatching(reason)]);
  });

  it.each(['deb 1.2.1', 'deb 1.2', ''])('refuses the package if its content is "%s"', async (content) => {
    write(path, content);
    await expect(sent()).rejects.toThrow(/^nothing was changed.*amd64\.deb is incomplete or was changed/s);
  });

  it('refuses checksums that were adapted to a changed package, before it downloads that', async () => {
    write(path, 'other');
    writeChecksums(at('v1.2.0'), key.line);
    await expect(sent()).rejects.toThrow('SHA256SUMS does not match its signature');
    expect(requests).not.toContain(path);
  });

  it.each(['text', 'signature'] as const)('refuses each changed byte of the %s', (part) => {
    const signed = publish('1.2.0');
    const isAccepted = (bytes: Uint8Array): boolean =>
      !('problem' in verifiedChecksums({ ...signed, [part]: `${Buffer.from(bytes)}` }, keyText(key.publicKey)));
    const bytes = Buffer.from(signed[part]);
    expect(isAccepted(bytes)).toBe(true);
    expect([...bytes].filter((byte, index) => isAccepted(bytes.with(index, byte ^ 1)))).toEqual([]);
  });

  it('refuses another key, until the user names it', async () => {
    publish('1.2.0', otherKey);
    await expect(sent()).rejects.toThrow(`signed by the key ${fingerprintOf(keyText(otherKey.publicKey))}; expected`);
    write('other.pub', otherKey.line);
    expect(await sent({ releaseKey: at('other.pub') })).toEqual(['deb 1.2.0']);
  });

  it('refuses a signature that the right key has made for an upload', async () => {
    publish('1.2.0', key, 'stellwerk-sync');
    await expect(sent()).rejects.toThrow('is not the signature of a release');
  });

  it('refuses an older release in the place of the wanted one', async () => {
    rmSync(at('v1.2.0'), { recursive: true });
    renameSync(at('v1.1.0'), at('v1.2.0'));
    renameSync(at(`v1.2.0/${deb('1.1.0')}`), at(path));
    await expect(sent()).rejects.toThrow(/not in the signed checksums, which list .*1\.1\.0/);
  });

  it('takes the version that a fixed URL has, but an older one only if it is named', async () => {
    expect(await sent({ releaseUrl: `${url}/v1.3.0/` })).toEqual(['deb 1.3.0']);
    const releaseUrl = `${url}/v1.1.0`;
    await expect(sent({ releaseUrl })).rejects.toThrow('To accept it, add --release-version 1.1.0');
    expect(await sent({ releaseUrl, releaseVersion: '1.1.0' })).toEqual(['deb 1.1.0']);
  });

  it.each(['SHA256SUMS', 'SHA256SUMS.sig', deb('1.2.0')])('names a missing %s', async (name) => {
    rmSync(at(`v1.2.0/${name}`));
    await expect(sent()).rejects.toThrow(`${url}/v1.2.0/${name} does not exist (status 404)`);
  });

  it('follows redirects, but not in a circle', async () => {
    renameSync(at(path), at('stored'));
    answers[path] = (response) => response.writeHead(302, { location: '/stored' }).end();
    expect(await sent()).toEqual(['deb 1.2.0']);
    answers['/stored'] = answers[path];
    await expect(sent()).rejects.toThrow('redirect count exceeded');
  });

  it('repeats a download that breaks, and gives up after three', async () => {
    let breaks = 5;
    answers[path] = (response) => {
      response.writeHead(200, { 'content-length': 9 });
      if (breaks-- > 0) response.write('deb', () => response.destroy());
      else response.end('deb 1.2.0');
    };
    await expect(sent()).rejects.toThrow(/Error downloading .*amd64\.deb: .*try again/);
    expect(await sent()).toEqual(['deb 1.2.0']);
  });

  it('stops reading checksums that do not end', async () => {
    answers['/v1.2.0/SHA256SUMS'] = (response) => response.write(Buffer.alloc(2 ** 21));
    await expect(sent()).rejects.toThrow('it has more than 1048576 bytes');
  });
});

describe('a Stellwerk without a built-in site', () => {
  it('downloads only with a URL and a key', async () => {
    publish('1.2.0');
    await expect(sent()).rejects.toThrow('or a release with --release-url');
    expect(await sent({ releaseUrl: `${url}/v1.2.0`, releaseKey: at('home/key.pub') })).toEqual(['deb 1.2.0']);
  });

  it('reports wrong options before any request', async () => {
    const cases: readonly (readonly [PackageOption, string])[] = [
      [{ releaseVersion: '1.2.0' }, 'Add --release-url'],
      [{ releaseUrl: url }, 'Add --release-key'],
      [{ releaseUrl: 'folder' }, 'expected https://'],
      [{ releaseUrl: url.replace('//', '//anna:secret@') }, 'without a login'],
      [{ releaseUrl: url, releaseVersion: '../1' }, 'expected three numbers'],
      [{ releaseUrl: url, releaseKey: at('none') }, 'no such file'],
      [{ releaseUrl: url, releaseKey: at('program/package.json') }, 'expected an Ed25519 key'],
    ];
    for (const [options, text] of cases) {
      await expect(sent(options)).rejects.toThrow(UsageError);
      await expect(sent(options)).rejects.toThrow(text);
    }
    expect(requests).toEqual([]);
  });
});

describe('a checkout', () => {
  const script = 'program/scripts/package/for-host.mjs';
  beforeEach(() => {
    write(script, `(await import('node:fs')).writeFileSync(process.argv[2], process.argv.slice(3).join(' '));`);
    for (const version of ['1.1.0', '1.2.0', '1.3.0']) write(`program/dist-packages/${deb(version)}`, `old ${version}`);
  });

  it.each(['home', 'program', 'program/dist-packages'])('asks its build for each package, from %s', async (cwd) => {
    expect(await sent({}, [fresh(1), fresh(2, { architecture: 'arm64' })], cwd)).toEqual(['deb amd64', 'deb arm64']);
  });

  it('takes a file of another version for a cluster that has it', async () => {
    expect(await sent({}, [member(1, '1.1.0'), fresh(2)])).toEqual(['old 1.1.0']);
    expect(said).toEqual([expect.stringContaining(deb('1.1.0'))]);
  });

  it('names the hosts that keep their build of its version', async () => {
    const source = await sourceOf({});
    expect(keptBuildNotes(source, [member(1, '1.1.0'), fresh(2)])).toEqual([]);
    expect(keptBuildNotes(source, [member(1, '1.2.0'), fresh(2)])).toEqual([expect.stringContaining('stays on web1,')]);
  });

  it('takes the old file after a failed build only if it is named', async () => {
    write(script, 'process.exit(1);');
    await expect(sent()).rejects.toThrow(/^nothing was changed.*cannot be built/s);
    expect(await sent({ package: [at(`program/dist-packages/${deb('1.2.0')}`)] })).toEqual(['old 1.2.0']);
  });

  it('warns of a copy in the current folder', async () => {
    write(`home/${deb('1.2.0')}`, 'copy');
    expect([await sent(), said]).toEqual([['copy'], [expect.stringContaining('may differ from the sources')]]);
  });
});
