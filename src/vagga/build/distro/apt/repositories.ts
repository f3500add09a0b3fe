import { chmodSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { httpClient } from '../../../../http/download/client.ts';
import type { StepOf } from '../../../config/steps.ts';
import type { BuildJob, BuildState } from '../../job.ts';
import { ensureFolder, pathInRoot } from '../../root-path.ts';
import type { AptDistribution } from '../distribution.ts';
import { addAptPackages } from './apt.ts';
import { fetchKey, ubuntuKeyServer } from './key-server.ts';
import { type AptSource, parseSourcesFile, parseSourcesList } from './sources.ts';
import type { Suite } from './suites.ts';

// Reads and adds the repositories of a root. The files in /etc/apt are the only record of them.

const launchpad = { api: 'https://api.launchpad.net/1.0', archives: 'http://ppa.launchpadcontent.net' };

/** All sources of a root. Pass `/` for those of the host. */
export function sourcesOf(root: string): readonly AptSource[] {
  const read = (path: string): string => {
    const file = pathInRoot(root, path);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  };
  const folder = '/etc/apt/sources.list.d';
  const place = pathInRoot(root, folder);
  const names = existsSync(place) ? readdirSync(place).sort() : [];
  return [
    ...parseSourcesList(read('/etc/apt/sources.list')),
    ...names.flatMap((name) => {
      if (name.endsWith('.list')) return parseSourcesList(read(`${folder}/${name}`));
      return name.endsWith('.sources') ? parseSourcesFile(read(`${folder}/${name}`)) : [];
    }),
  ];
}

/** Writes the sources.list of a new root. */
export function writeSources(root: string, suites: readonly Suite[], components: readonly string[]): void {
  const lines = suites.map(({ mirror, suite }) => `deb ${mirror} ${suite} ${components.join(' ')}\n`);
  writeFileSync(join(ensureFolder(root, '/etc/apt'), 'sources.list'), lines.join(''));
}

/** The distribution's own sources, including security updates, with their trust options. */
function officialSources(root: string, { codename }: AptDistribution): readonly AptSource[] {
  const own = sourcesOf(root).filter(
    ({ suites, components }) =>
      components.includes('main') && suites.some((suite) => suite === codename || suite.startsWith(`${codename}-`)),
  );
  if (own.length === 0) throw new Error(`/etc/apt of the container names no mirror of ${codename}`);
  return own;
}

/** Writes sources.list `lines` for the next update. Replaces a file with the same name. */
function addLines(root: string, name: string, lines: readonly string[]): void {
  const folder = ensureFolder(root, '/etc/apt/sources.list.d');
  const file = join(folder, `vagga-${name.replace(/[^A-Za-z0-9._-]+/g, '-')}.list`);
  const before = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  const all = [...new Set([...before.filter((line) => line !== ''), ...lines])];
  writeFileSync(file, `${all.join('\n')}\n`, { mode: 0o644 });
}

function outdated(state: BuildState, distro: AptDistribution): BuildState {
  return {
    ...state,
    distro: { ...distro, updated: false },
  };
}

/** !Repo: `COMPONENT` of every suite of the distribution, or `SUITE/COMPONENT`. */
export function addOfficial(job: BuildJob, state: BuildState, distro: AptDistribution, repo: string): BuildState {
  const [first = '', second] = repo.split('/');
  const component = second ?? first;
  if (component === '' || first === '') throw new Error(`"${repo}": expected REPO or SUITE/REPO`);
  const own = officialSources(job.root, distro);
  const line = ({ options }: AptSource, uri: string, suite: string): string => {
    const keyring = options.get('signed-by');
    const signed = keyring !== undefined && /^\/\S+$/.test(keyring) ? ` [signed-by=${keyring}]` : '';
    return `deb${signed} ${uri} ${suite} ${component}`;
  };
  if (second === undefined) {
    const all = own.filter(({ components }) => !components.includes(component));
    addLines(
      job.root,
      `repo-${component}`,
      all.flatMap((source) => source.suites.flatMap((suite) => source.uris.map((uri) => line(source, uri, suite)))),
    );
    return outdated(state, distro);
  }
  const kindOf = (suite: string): boolean => /-security$|\/updates$/.test(suite);
  const like = own.find(({ suites }) => suites.some((suite) => kindOf(suite) === kindOf(first))) ?? own[0];
  const uri = like?.uris[0];
  if (like !== undefined && uri !== undefined) addLines(job.root, `repo-${first}`, [line(like, uri, first)]);
  return outdated(state, distro);
}

/** Adds Ubuntu's universe, unless the root has it or its own mirrors. Most packages of languages are there. */
export function ensureUniverse(job: BuildJob, state: BuildState, distro: AptDistribution): BuildState {
  const sources = sourcesOf(job.root);
  const isOfficial = sources.some(
    ({ suites, components }) => components.includes('main') && suites.includes(distro.codename),
  );
  const isThere = sources.some(({ components }) => components.includes('universe'));
  return isOfficial && !isThere ? addOfficial(job, state, distro, 'universe') : state;
}

export async function addRepository(
  job: BuildJob,
  before: BuildState,
  distro: AptDistribution,
  { url, suite, components, trusted }: StepOf<'UbuntuRepo'>,
): Promise<BuildState> {
  const uri = url ?? officialSources(job.root, distro)[0]?.uris[0] ?? '';
  const where = suite ?? distro.codename;
  let state = before;
  if (uri.startsWith('https:')) state = await addAptPackages(job, state, distro, httpsPackages(distro.codename), true);
  const line = `deb${trusted ? ' [trusted=yes]' : ''} ${uri} ${where} ${components.join(' ')}`.trimEnd();
  addLines(job.root, `repo-${uri.replace(/^\w+:\/*/, '')}`, [line]);
  return outdated(state, (state.distro as AptDistribution | null) ?? distro);
}

/** The packages that apt needs for https repositories. */
function httpsPackages(codename: string): readonly string[] {
  return ['wheezy', 'jessie', 'stretch', 'precise', 'trusty', 'xenial'].includes(codename)
    ? ['apt-transport-https', 'ca-certificates']
    : ['ca-certificates'];
}

export async function addPpa(
  job: BuildJob,
  state: BuildState,
  distro: AptDistribution,
  name: string,
): Promise<BuildState> {
  if (distro.kind !== 'ubuntu')
    throw new Error(`${name}: a PPA has packages for Ubuntu, but this container uses Debian`);
  const [, owner, archive] = /^(?:ppa:)?([a-z0-9][a-z0-9.+-]*)\/([a-z0-9][a-z0-9.+-]*)$/.exec(name) ?? [];
  if (owner === undefined || archive === undefined) throw new Error(`"${name}": expected OWNER/NAME of a PPA`);
  const fetcher = httpClient(job.environment);
  try {
    const url = `${launchpad.api}/~${owner}/+archive/ubuntu/${archive}`;
    const answer = await fetcher.bytes(url);
    if (answer === null) throw new Error(`Launchpad has no PPA ${owner}/${archive}`);
    const fingerprint = signingKey(answer, url);
    const keyring = `/etc/apt/keyrings/vagga-ppa-${owner}-${archive}.gpg`;
    writeKeyring(job.root, keyring, await fetchKey(fetcher, ubuntuKeyServer, fingerprint));
    const repository = `${launchpad.archives}/${owner}/${archive}/ubuntu`;
    addLines(job.root, `ppa-${owner}-${archive}`, [`deb [signed-by=${keyring}] ${repository} ${distro.codename} main`]);
  } finally {
    await fetcher.close();
  }
  return outdated(state, distro);
}

function signingKey(answer: Buffer, url: string): string {
  let fields: { readonly signing_key_fingerprint?: unknown };
  try {
    fields = JSON.parse(answer.toString('utf8')) as typeof fields;
  } catch {
    throw new Error(`${url}: the answer is not JSON`);
  }
  const fingerprint = fields.signing_key_fingerprint;
  if (typeof fingerprint !== 'string' || fingerprint === '') throw new Error(`${url}: the PPA has no signing key yet`);
  return fingerprint;
}

/** !AptTrust: makes the root's apt trust these keys for all repositories. */
export async function trustKeys(
  job: BuildJob,
  state: BuildState,
  distro: AptDistribution,
  { server, keys }: StepOf<'AptTrust'>,
): Promise<BuildState> {
  const fetcher = httpClient(job.environment);
  try {
    for (const key of keys) {
      const keyring = await fetchKey(fetcher, server ?? ubuntuKeyServer, key);
      writeKeyring(job.root, `/etc/apt/trusted.gpg.d/vagga-${key.replace(/[^0-9A-Za-z]/g, '')}.gpg`, keyring);
    }
  } finally {
    await fetcher.close();
  }
  return outdated(state, distro);
}

function writeKeyring(root: string, path: string, keyring: Buffer): void {
  const file = join(ensureFolder(root, path.slice(0, path.lastIndexOf('/'))), basename(path));
  writeFileSync(file, keyring);
  chmodSync(file, 0o644);
}
