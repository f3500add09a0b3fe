// The types of single values in stellwerk.yaml, and the functions that print them.

import { createHash } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { domainToASCII } from 'node:url';
import { isSeq } from 'yaml';
import { parseHumanDuration } from '../../../config/duration.ts';
import { parseInteger } from '../../../config/number-text.ts';
import { normalPath, plainAbsolutePath } from '../../../config/paths.ts';
import { list } from '../../../config/record.ts';
import { checked, decimal, invalid, matching, path, type Schema, scalar, text } from '../../../config/schema.ts';
import { siteNamePattern } from '../../../datacenters/report.ts';
import { parseReference } from '../../../oci/reference.ts';
import type { Run } from '../../../vagga/config/common.ts';
import { maxSites } from '../../model/app-sites.ts';
import { isDomain, isSitePath } from '../../model/domain-names.ts';
import { appNamePattern, plainNamePattern, reservedAppNames, reservedProcessNames } from '../../model/names.ts';
import type { ReleaseRoute } from '../../model/release.ts';

const nameRule = 'a name of at most 32 lower-case letters, digits and inner dashes';
export const variablePattern = /^[A-Za-z_]\w*$/;

export function appNameProblem(name: string): string | null {
  if (!plainNamePattern.test(name)) return `${JSON.stringify(name)}; expected ${nameRule}`;
  return reservedAppNames.includes(name) ? `the name ${name} is reserved; choose another` : null;
}

function nameExcept(reserved: readonly string[]): Schema<string> {
  return checked(matching(plainNamePattern, nameRule), (value) =>
    reserved.includes(value) ? { problem: `the name ${value} is reserved; choose another` } : { value },
  );
}

export const appName = nameExcept(reservedAppNames);
export const processName = nameExcept(reservedProcessNames);
export const secretName = matching(variablePattern, 'the name of a variable, such as API_KEY');

export const hostAlias = matching(/^\w[\w.-]{0,252}$/, 'a host name of letters, digits, _, . and -');

/** Derives a valid name of a process or volume. The result must never change, because it locates stored data. */
export function nameFrom(text: string): string {
  const name = (text.toLowerCase().match(/[a-z\d]+/g) ?? []).join('-');
  if (name !== '' && name.length <= 32) return name;
  const digest = createHash('sha256').update(text).digest('hex').slice(0, 6);
  return `${name.slice(-25)}-${digest}`.replace(/^-/, '');
}

/** A list whose brackets may be left out if it has one item. */
export function oneOrMore<T>(item: Schema<T>): Schema<readonly T[]> {
  const [one, more] = [checked(item, (value) => ({ value: [value] })), list(item)];
  return {
    expected: `${item.expected}, or a list of them`,
    shape: { kind: 'either', of: [item, more] },
    read(reading, given, key) {
      const node = reading.resolve(given, key);
      return node === invalid ? invalid : (isSeq(node) ? more : one).read(reading, node, key);
    },
  };
}

export function duration(min: '0s' | '1s'): Schema<number> {
  return scalar(`a duration from ${min} to 1h with its unit, such as 30s or 5min`, (value) => {
    const parsed = value === '0' ? { ms: 0 } : parseHumanDuration(value);
    return 'ms' in parsed && parsed.ms >= (min === '0s' ? 0 : 1_000) && parsed.ms <= 3_600_000 ? parsed.ms : null;
  });
}

export const longDuration = scalar('a duration from 1s to 7d with its unit, such as 15min or 2h', (value) => {
  const parsed = parseHumanDuration(value);
  return 'ms' in parsed && parsed.ms >= 1_000 && parsed.ms <= 7 * 86_400_000 ? parsed.ms : null;
});

export function bytes(min: string): Schema<number> {
  return scalar(`a size of at least ${min}, such as 256Mi or 2Gi`, (value) => parseBytes(value, min));
}

export function parseBytes(value: string, min: string): number | null {
  const [, count, unit] = /^(\d+(?:\.\d+)?) ?([kKMGT]i?)B?$/.exec(value) ?? [];
  const size = Math.round(Number(count ?? 1) * Number(parseInteger(unit === undefined ? value : `1${unit}`)));
  return Number.isSafeInteger(size) && size >= Number(parseInteger(min)) ? size : null;
}

export const fileMode = scalar('an octal mode such as "0640"', (value) =>
  /^(?:0o?)?1?[0-7]{3}$/.test(value) ? Number.parseInt(value.replace('o', ''), 8) : null,
);

export function fileModeText(mode: number): string {
  return mode.toString(8).padStart(4, '0');
}

export function withoutNulls(value: object): object {
  return Object.fromEntries(Object.entries(value).filter(([, each]) => each !== null));
}

/** A mapping in the form in which users write it. */
export function mapped<T>(all: ReadonlyMap<string, T>, show: (value: T) => unknown): object {
  return Object.fromEntries([...all].map(([name, value]) => [name, show(value)]));
}

export function sizeText(bytes: number): string {
  const power = [3, 2, 1].find((each) => bytes % 1024 ** each === 0) ?? 0;
  return `${bytes / 1024 ** power}${['', 'Ki', 'Mi', 'Gi'][power]}`;
}

export function durationText(ms: number): string {
  return ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`;
}

export function runText(run: Run): string | readonly string[] {
  return run.kind === 'words' ? run.words : run.script;
}

export const cores = decimal({ min: 0.01, max: 4096 }, 'cores');

export const port = scalar<number | 'none' | 'detect'>('a port from 1 to 65535, detect or none', (value) =>
  value === 'none' || value === 'detect'
    ? value
    : /^[1-9]\d*$/.test(value) && Number(value) <= 65_535
      ? Number(value)
      : null,
);

/** Names an image of the Docker or Podman on the user's machine. */
export const localImagePrefix = 'docker-daemon:';

export const image = checked(text, (value) => {
  if (value.startsWith(localImagePrefix)) return { value };
  const reference = parseReference(value);
  return 'problem' in reference ? reference : { value };
});

/** Relative to the project, or absolute in the image. */
export const innerPath = checked(path, (value) =>
  /(?:^!?|\/)\.\.(?:\/|$)/.test(value) ? { problem: `${value}: expected a path without ..` } : { value },
);

/** Begins a value of `mounts` that names a path of the image. */
export const ofImagePrefix = 'image:';

export const mountSource = checked(path, (value) =>
  value.startsWith('/') ? { problem: `${value}: expected a path relative to the project` } : { value },
);

export const user = matching(/^[\w][\w.-]*(?::[\w][\w.-]*)?$/, 'USER or USER:GROUP, such as postgres or 1000:1000');

export const siteName = matching(siteNamePattern, 'the name of a site, such as fra');

export const siteNames = checked(list(siteName), (value) => {
  if (new Set(value).size < value.length) return { problem: 'a site is listed twice' };
  if (value.length > maxSites) return { problem: `expected at most ${maxSites} sites` };
  return value.length < 2 ? { problem: 'expected at least two sites; for one, use cluster' } : { value };
});

export const filePatterns = oneOrMore(innerPath);

export const mountPoint = checked(plainAbsolutePath, (value) =>
  /^\/(?:$|(?:dev|proc|sys)(?:\/|$))/.test(value) ? { problem: `no volume can be mounted at ${value}` } : { value },
);

function domainOf(value: string): string | null {
  const star = value.startsWith('*.') ? '*.' : '';
  const name = /[/?#\\\s]/.test(value) ? '' : domainToASCII(value.slice(star.length)).replace(/\.$/, '');
  return isDomain(star + name) ? star + name : null;
}

export function urlPathOf(value: string): string | null {
  return value.startsWith('/') && isSitePath(normalPath(value)) ? normalPath(value) : null;
}

export const domain = scalar('a domain such as www.example.com', domainOf);
export const urlPath = scalar('a path of letters, digits and . _ ~ - such as /assets', urlPathOf);

const route = scalar<ReleaseRoute | 'none'>(
  'DOMAIN, DOMAIN/PATH, /PATH or +NAME without scheme and port, or none',
  (value) => {
    if (value === 'none') return value;
    if (/^(?:true|false|yes|no|on|off|\d*)$/i.test(value)) return null;
    const [host = ''] = value.split('/');
    const [name, prefix] = [domainOf(host), urlPathOf(value.slice(host.length) || '/')];
    if (prefix === null) return null;
    if (/^\+[a-z\d](?:[a-z\d-]{0,30}[a-z\d])?$/.test(host)) return { suffix: host.slice(1), path: prefix };
    return host === '' ? { path: prefix } : name === null ? null : { domain: name, path: prefix };
  },
);

export const routes = checked(oneOrMore(route), (all) =>
  all.length > 1 && all.includes('none')
    ? { problem: 'none cannot be combined with addresses' }
    : { value: all.filter((each) => each !== 'none') },
);

export function routeText({ suffix, domain = suffix && `+${suffix}`, path }: ReleaseRoute): string {
  return domain !== undefined && path === '/' ? domain : `${domain ?? ''}${path}`;
}

export function routesText(all: readonly ReleaseRoute[]): string | readonly string[] {
  return all.length === 0 ? 'none' : all.map(routeText);
}

export const reach = scalar('APP/PROCESS, APP/PROCESS:PORT, or an IPv4 network such as 10.0.3.0/24', (value) => {
  const [first = '', second, ...more] = value.split('/');
  if (more.length > 0) return null;
  if (isIPv4(first)) return /^(?:[12]?\d|3[0-2])$/.test(second ?? '32') ? `${first}/${second ?? 32}` : null;
  const [, process = '', port = '1'] = /^(.*?)(?::([1-9]\d*))?$/.exec(second ?? '') ?? [];
  return appNamePattern.test(first) && plainNamePattern.test(process) && Number(port) <= 65_535 ? value : null;
});

export const processAccess = matching(/^[a-z\d][a-z\d-]*(?::ro)?$/, 'the name of a process, perhaps with :ro');
