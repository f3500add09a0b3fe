// The files setup.json and key-change.json of the config folder.
import { isIP } from 'node:net';
import * as v from 'valibot';
import { text, whole } from '../../base/schema.ts';
import { jsonFile } from '../../formats/json-file.ts';
import { cloudflare, cloudflareList } from './cloudflare.ts';

const port = whole(1, 65_535);

function textThat(isValid: (value: string) => boolean, what: string): v.GenericSchema<string> {
  return v.pipe(v.string(), v.check(isValid, `expected ${what}`));
}

function isPortRange(value: string): boolean {
  const [, first, last = first] = /^([1-9]\d*)(?:-([1-9]\d*))?$/.exec(value) ?? [];
  return Number(first) <= Number(last) && v.is(port, Number(last));
}

function isNetwork(value: string): boolean {
  const [, ip = '', bits = '0'] = /^([\da-f.:]+)(?:\/(\d+))?$/i.exec(value) ?? [];
  return isIP(ip) !== 0 && Number(bits) <= (isIP(ip) === 4 ? 32 : 128);
}

/** The values go into files that root writes, and they may come from another host. */
export const choicesSchema = v.object({
  router: v.boolean(),
  http: port,
  https: port,
  trustedProxy: v.array(
    textThat((each) => each === cloudflare || isNetwork(each), `an address, a network or ${cloudflare}`),
  ),
  /** From the last `--refresh-cloudflare`. */
  cloudflareList: v.exactOptional(cloudflareList),
  proxyProtocol: v.exactOptional(
    v.pipe(
      v.array(port),
      v.check(({ length }) => length === 0 || length === 2, 'expected the ports for HTTP and HTTPS, or none'),
    ),
  ),
  acme: textThat((url) => url === 'off' || (url.startsWith('https://') && URL.canParse(url)), 'an HTTPS URL or off'),
  /** Certificates in PEM. Empty: the usual roots. */
  acmeRoots: v.string(),
  sshUser: text(/^[a-z][a-z0-9_-]{0,30}$/, 'the name of a user'),
  tunnel: v.boolean(),
  imageMode: v.boolean(),
  /** Setup adds rules to the firewalls of the host. */
  firewall: v.boolean(),
  publishPorts: v.array(textThat(isPortRange, 'a port or a range such as 1024-19999')),
});

/** It lacks the choices that its writer has not known. */
export const setupFile = jsonFile('setup', v.partial(choicesSchema), 'format');

/**
 * A key file is a list: the first key signs or seals, and all are accepted. All hosts complete one phase before any begins the
 * next, so they always understand each other. `convert` brings the shared records to the first key.
 *
 * The cluster key comes first, because its holder could obtain the others. The former `secrets.key` is never dropped, because
 * releases cannot change and have values that are sealed for it.
 */
export const keyPhases = {
  cluster: ['accept', 'use', 'drop'],
  secrets: ['accept', 'use', 'convert'],
  deploy: ['accept', 'use', 'convert', 'drop'],
  tokens: ['use'],
  tunnel: ['use'],
  backups: ['use', 'convert', 'drop'],
} as const;

export const allKeys = Object.keys(keyPhases) as readonly (keyof typeof keyPhases)[];
const allPhases = [...new Set(Object.values(keyPhases).flat())];

export const keyChangeSchema = v.object({
  /** Identifies the command that may continue. A later command takes the change over. */
  owner: v.optional(v.string(), ''),
  /** Milliseconds since the epoch. */
  began: v.optional(v.number(), 0),
  names: v.array(v.picklist(allKeys)),
  /** The new keys that are the same for all hosts, as far as this host has received them. */
  keys: v.object(v.entriesFromList(allKeys, v.exactOptional(v.string()))),
  done: v.array(v.picklist(allKeys.flatMap((name) => allPhases.map((phase) => `${name} ${phase}` as const)))),
});
