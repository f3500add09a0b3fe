import { spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { skipped } from '../../support/skipped.ts';
import { story } from '../../support/story.ts';
import { isThorough, longOnly } from '../../support/thorough.ts';
import { type Ended, missingForRootless, mode, type Project, vaggaHost } from './host.ts';
import { pipAnswers, registrySettings } from './language-registries.ts';
import { type Repositories, repositoryTools, serveRepositories } from './repositories.ts';

// Builds real distributions from real mirrors. The Debian container is built once and used by the following tests.

const mirrors = {
  debian: 'http://deb.debian.org/debian/dists/bookworm',
  ubuntu: 'http://archive.ubuntu.com/ubuntu/dists/noble',
};

async function unreachable(mirror: string): Promise<string | null> {
  try {
    const { ok, status } = await fetch(`${mirror}/InRelease`, { method: 'HEAD', signal: AbortSignal.timeout(15_000) });
    return ok ? null : `${mirror} answers ${status}`;
  } catch (error) {
    return `${mirror} cannot be reached: ${(error as Error).message}`;
  }
}

const missingTool = [...repositoryTools, 'gpgv', 'xz'].find(
  (tool) => spawnSync('sh', ['-c', `command -v ${tool}`]).status !== 0,
);
const missing =
  missingForRootless() ??
  (missingTool === undefined
    ? null
    : `${missingTool} is missing (apt-get install apt-utils gpg gpgv openssl xz-utils)`) ??
  (await unreachable(mirrors.debian));
const noDebian = skipped(missing === null, 'roots of Debian', missing ?? '');
const noPip = skipped(noDebian || pipAnswers(), 'pip of vagga on Debian', 'the index of pip does not answer');
const noUbuntuReason = isThorough ? (missing ?? (await unreachable(mirrors.ubuntu))) : null;
const noUbuntu =
  longOnly('roots of Ubuntu') || skipped(noUbuntuReason === null, 'roots of Ubuntu', noUbuntuReason ?? '');

const longMs = 600_000; // a busy machine, a slow mirror

let host: Awaited<ReturnType<typeof vaggaHost>>;
let served: Repositories;
beforeAll(async () => {
  if (noDebian) return;
  host = await vaggaHost();
  served = await serveRepositories('bookworm');
});
afterAll(() => {
  host?.remove();
  served?.close();
}, longMs);

const built = ({ status, stderr }: Ended): string => (status === 0 ? 'built' : `${status}\n${stderr}`);
/** A list in the folder next to the root. */
const listOf = (project: Project, name: string, file: string): string =>
  readFileSync(join(dirname(realpathSync(project.file(`.vagga/${name}`))), file), 'utf8');
const packagesOf = (project: Project, name: string): readonly string[] =>
  listOf(project, name, 'debian-packages.txt')
    .split('\n')
    .map((line) => line.split(' ')[0] ?? '');

describe.skipIf(noDebian)('a Debian root', () => {
  let project: Project;
  let stderr = '';
  const image = (path: string): string => project.file(`.vagga/base/${path}`);
  const run = (...words: readonly string[]) => project.vagga(['_run', 'base', ...words]);

  beforeAll(async () => {
    const { address, fingerprint } = served;
    const registry = registrySettings();
    const release = '"ID=debian\\nVERSION_CODENAME=bookworm\\n"';
    const looksLike = `!EnsureDir /usr/bin, !Text { /etc/os-release: ${release}, /usr/bin/apt-get: "" }`;
    project = host.project(
      'user',
      `
containers:
  base:
    setup:
    - !Debian bookworm
    - !BuildDeps [make, hello]
    - !Install [hello]
    - !Sh "make --version > /made-by"
  heir:
    setup:
    - !Container base
    - !BuildDeps ["make", hello]
    - !UbuntuRepo { url: "${address}/plain", suite: ./, components: [], trusted: true }
    - !AptTrust { server: "${address}", keys: [${fingerprint}] }
    - !UbuntuRepo { url: "${address}/signed", suite: stable, components: [main] }
    - !Repo contrib
    - !Repo bookworm-backports/main
    - !Install [tool-plain, "tool-signed=1.0"]
    - !Sh "make --version > /made-by-heir; apt-cache policy > /policy"
  distrustful:
    setup:
    - !Container base
    - !UbuntuRepo { url: "${address}/signed", suite: stable, components: [main] }
    - !Install [tool-signed]
  python:
    setup:
    - !Debian bookworm
    - !Env ${JSON.stringify(registry.env)}
    - !Py3Install [six==1.16.0]
  unknown: { setup: [ !Container base, !Install [no-such-package-at-all] ] }
  wrong-key: { setup: [ ${looksLike}, !AptTrust { server: "${address}", keys: [${'1'.repeat(40)}] } ] }
  twice: { setup: [ ${looksLike}, !Debian bookworm ] }
  ppa:
    setup:
    - !UbuntuRelease { url: "${address}/image.tar.gz" }
    - !UbuntuPPA vagga/tool
    - !Install [tool-ppa]
  ppa-of-debian: { setup: [ ${looksLike}, !UbuntuPPA vagga/tool ] }
  alien: { setup: [ ${looksLike}, !AlpineRepo { repo: community } ] }
  nothing: { setup: [ !Install [hello] ] }
  nothing-either: { setup: [ !UbuntuUniverse ] }
  nowhere: { setup: [ !Debian no-such-release ] }
`,
      registry.files,
    );
    const done = await project.vaggaServed(['_build', 'base']);
    stderr = done.stderr;
    expect(built(done)).toBe('built');
  }, longMs);

  it('is built from a mirror by an ordinary user, with progress output', () => {
    expect(stderr).toMatch(/^Reading the packages of bookworm at http/m);
    expect(stderr).toMatch(/^Downloading \d+ packages \(\d+\.\d MB\)$/m);
    expect(stderr).toMatch(/^Configuring \d+ packages$/m);
  });

  it('passes the checks of dpkg and has correct file owners', () => {
    expect(run('dpkg', '--audit').stdout).toBe('');
    const owners = run('stat', '--format', '%U:%G %a', '/etc/shadow', '/usr/bin/passwd', '/var/mail', '/bin/sh').stdout;
    expect(owners.split('\n').slice(0, 3)).toEqual(['root:shadow 640', 'root:root 4755', 'root:mail 2775']);
    expect(readlinkSync(image('bin'))).toBe('usr/bin');
  });

  it('has the security updates among its sources', () => {
    expect(readFileSync(image('etc/apt/sources.list'), 'utf8')).toMatch(
      /^deb \S+ bookworm main\ndeb \S+ bookworm-updates main\ndeb \S+ bookworm-security main\n$/,
    );
  });

  it('has what was installed, and build-deps only while it was built', () => {
    expect(run('hello').stdout).toBe('Hello, world!\n');
    expect(readFileSync(image('made-by'), 'utf8')).toContain('GNU Make');
    expect(existsSync(image('usr/bin/make'))).toBe(false);
    expect(packagesOf(project, 'base')).toEqual(expect.arrayContaining(['apt', 'hello', 'libc6']));
    expect(packagesOf(project, 'base')).not.toContain('make');
  });

  it('contains no apt caches', () => {
    expect(readdirSync(image('var/cache/apt'))).toEqual(['archives']);
    expect(readdirSync(image('var/cache/apt/archives'))).toEqual([]);
    expect(readdirSync(image('var/lib/apt/lists'))).toEqual([]);
  });

  it('starts no services', () => {
    expect(mode(image('usr/sbin/policy-rc.d'))).toBe(0o755);
    expect(run('/usr/sbin/policy-rc.d').status).toBe(101);
  });

  it(
    'is the base of containers that use trusted or signed repositories and share a locked cache',
    async () => {
      const [heir, distrustful] = await Promise.all([
        project.vaggaServed(['_build', 'heir']),
        project.vaggaServed(['_build', 'distrustful']),
      ]);
      expect(built(heir)).toBe('built');
      const said = project.vagga([
        '_run',
        'heir',
        'sh',
        '-c',
        'tool-plain; tool-signed; hello; cat /made-by-heir',
      ]).stdout;
      expect(said).toMatch(/^tool-plain\ntool-signed\nHello, world!\nGNU Make/);
      // The base container installed `hello`, so it is not a build-dep of a container based on it.
      expect(packagesOf(project, 'heir')).not.toContain('make');
      const policy = readFileSync(project.file('.vagga/heir/policy'), 'utf8');
      expect(policy).toMatch(/bookworm\/contrib/);
      expect(policy).toMatch(/bookworm-backports\/main/);
      expect(distrustful.status).toBe(121);
      expect(distrustful.stderr).toMatch(/NO_PUBKEY|not signed|couldn't be verified/);
      expect(distrustful.stderr).toContain('step 3 of 3, !Install');
    },
    longMs,
  );

  it(
    'downloads no package again when root rebuilds it',
    async () => {
      const again = host.project('root', 'containers:\n  base:\n    setup: [ !Debian bookworm, !Install [hello] ]\n');
      for (const name of readdirSync(project.file('.vagga/.cache')).filter((each) => each.startsWith('apt-'))) {
        const [from, to] = [project, again].map((each) => each.file(`.vagga/.cache/${name}`));
        cpSync(from ?? '', to ?? '', { recursive: true, preserveTimestamps: true });
      }
      const folder = again.file('.vagga/.cache/apt-cache');
      const stamps = (): readonly string[] =>
        readdirSync(folder)
          .filter((name) => name.endsWith('.deb'))
          .sort()
          .map((name) => `${name} ${statSync(join(folder, name)).ino}`);
      const before = stamps();
      expect(before.length).toBeGreaterThan(50);
      const done = await again.vaggaServed(['_build', 'base']);
      expect(built(done)).toBe('built');
      expect(done.stderr).not.toContain('Downloading');
      expect(stamps()).toEqual(before);
      expect(again.vagga(['_run', 'base', 'hello']).stdout).toBe('Hello, world!\n');
    },
    longMs,
  );

  it(
    'labelled as an Ubuntu image gets a locale, a disabled chfn, and packages from a signed PPA',
    async () => {
      const release = 'ID=ubuntu\nNAME="Test"\nVERSION_CODENAME=bookworm\n';
      writeFileSync(project.file('os-release'), release);
      const image = spawnSync('tar', [
        ...[
          '-C',
          project.file('.vagga/base/'),
          '-I',
          'gzip -1',
          '-cf',
          join(served.folder, 'image.tar.gz'),
          '--numeric-owner',
        ],
        ...['--owner=0', '--group=0', '--exclude=./usr/lib/os-release', '.', '-C', project.folder],
        ...['--transform=s,^os-release,usr/lib/os-release,', 'os-release'],
      ]);
      expect(image.status).toBe(0);
      const done = await project.vaggaServed(['_build', 'ppa'], {
        env: {
          http_proxy: served.address,
          https_proxy: served.address,
          no_proxy: 'deb.debian.org,127.0.0.1',
          NODE_EXTRA_CA_CERTS: served.authority,
        },
      });
      expect(built(done)).toBe('built');
      const script = 'tool-ppa; readlink /usr/bin/chfn; locale -a; cat /etc/apt/sources.list.d/vagga-ppa-*';
      const said = project.vagga(['_run', 'ppa', 'sh', '-c', script]).stdout;
      expect(said).toMatch(/^tool-ppa\n\/bin\/true\n/);
      expect(said).toContain('en_US.utf8');
      expect(said).toContain(
        'deb [signed-by=/etc/apt/keyrings/vagga-ppa-vagga-tool.gpg] http://ppa.launchpadcontent.net/vagga/tool/ubuntu bookworm main',
      );
      expect(served.asked).toContain('ppa.launchpadcontent.net/vagga/tool/ubuntu/dists/bookworm/InRelease');
    },
    longMs,
  );

  // Its first step is a layer of `base`.
  describe.skipIf(noPip)('with packages of pip', { timeout: longMs }, () => {
    const python = (code: string): string => project.vagga(['_run', 'python', 'python3', '-c', code]).stdout;

    const step = story();

    step('keeps Python and removes build dependencies', async () => {
      const done = await project.vaggaServed(['_build', 'python']);
      expect(built(done)).toBe('built');
      expect(python('import six; print(six.__version__)')).toBe('1.16.0\n');
      expect(done.stderr).toMatch(/python3-pip-whl/);
      // All packages were installed as wheels.
      expect(done.stderr).not.toMatch(/build-essential/);
      expect(packagesOf(project, 'python')).toContain('python3');
      expect(packagesOf(project, 'python')).not.toContain('python3-pip-whl');
      expect(listOf(project, 'python', 'pip3-freeze.txt')).toBe('six==1.16.0\n');
      expect(readdirSync(project.file('.vagga/.cache'))).toContain('pip-cache-wheels-debian-bookworm');
    });

    step('keeps the CA certificates', () => {
      const count = python("import ssl; print(ssl.create_default_context().cert_store_stats()['x509_ca'])");
      expect(Number(count)).toBeGreaterThan(100);
    });
  });

  it.each([
    ['nothing', 'step 1 of 1, !Install: no distribution is selected; put one before this step: !Debian bookworm'],
    ['nothing-either', 'step 1 of 1, !UbuntuUniverse: no distribution is selected; put !Debian bookworm'],
    ['unknown', 'Unable to locate package no-such-package-at-all'],
    ['wrong-key', 'does not have the key 1111'],
    ['twice', 'the container already uses debian; a container has one distribution'],
    ['ppa-of-debian', 'a PPA has packages for Ubuntu, but this container uses Debian'],
    ['alien', 'the container does not use Alpine'],
    ['nowhere', 'has no release no-such-release'],
  ])(
    'container %s is refused: %s',
    async (name, message) => {
      const done = await project.vaggaServed(['_build', name]);
      expect(done.stderr).toContain(message);
      expect(done.status).toBe(121);
    },
    longMs,
  );
});

describe.skipIf(noUbuntu)('an Ubuntu root', () => {
  it(
    'is made from the archive, with universe where it is asked for',
    async () => {
      const project = host.project(
        'root',
        'containers:\n  main:\n    setup: [ !Ubuntu noble, !UbuntuUniverse, !Install [hello] ]\n',
      );
      const done = await project.vaggaServed(['_build', 'main']);
      expect(built(done)).toBe('built');
      const script = 'hello; dpkg --audit; readlink /usr/bin/chfn; locale -a; cat /etc/os-release';
      const said = project.vagga(['_run', 'main', 'sh', '-c', script]).stdout;
      expect(said).toMatch(/^Hello, world!\n\/bin\/true\n/);
      expect(said).toContain('en_US.utf8');
      expect(said).toContain('VERSION_CODENAME=noble');
      expect(packagesOf(project, 'main')).toEqual(expect.arrayContaining(['hello', 'locales', 'apt']));
    },
    longMs,
  );
});
