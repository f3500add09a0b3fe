import { existsSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { isObject, type JsonObject } from '../../base/json.ts';
import { readTextFile } from '../../base/text-file.ts';
import { refuseNewerFile } from '../../formats/numbered.ts';
import { formats } from '../../formats/table.ts';
import { type CloudflareList, cloudflare, isCloudflareList } from './cloudflare.ts';
import { ensureText } from './files.ts';

/** The options of `stellwerk setup` that later runs keep. Joining hosts inherit all but `router`. */
export type Choices = {
  readonly router: boolean;
  readonly http: number;
  readonly https: number;
  /** Addresses, networks and `cloudflare`. */
  readonly trustedProxy: readonly string[];
  /** From the last `--refresh-cloudflare`. */
  readonly cloudflareList?: CloudflareList;
  /** The ports for HTTP and HTTPS, or none. */
  readonly proxyProtocol?: readonly number[];
  /** A URL, or `off`. */
  readonly acme: string;
  /** Certificates in PEM. Empty: the usual roots. */
  readonly acmeRoots: string;
  readonly sshUser: string;
  readonly tunnel: boolean;
  readonly imageMode: boolean;
  /** Setup adds rules to the firewalls of the host. */
  readonly firewall: boolean;
  /** Ports and ranges such as `1024-19999`. */
  readonly publishPorts: readonly string[];
};

/** The values go into files that root writes, and they may come from another host. */
export const isChoice: Readonly<Record<keyof Choices, (value: unknown) => boolean>> = {
  router: (value) => typeof value === 'boolean',
  http: isPort,
  https: isPort,
  trustedProxy: (value) => Array.isArray(value) && value.every((each) => each === cloudflare || isNetwork(each)),
  cloudflareList: isCloudflareList,
  proxyProtocol: (value) => Array.isArray(value) && [0, 2].includes(value.length) && value.every(isPort),
  acme: (value) =>
    value === 'off' || (typeof value === 'string' && value.startsWith('https://') && URL.canParse(value)),
  acmeRoots: (value) => typeof value === 'string',
  sshUser: (value) => typeof value === 'string' && /^[a-z][a-z0-9_-]{0,30}$/.test(value),
  tunnel: (value) => typeof value === 'boolean',
  imageMode: (value) => typeof value === 'boolean',
  firewall: (value) => typeof value === 'boolean',
  publishPorts: (value) => Array.isArray(value) && value.every(isPortRange),
};

function isPort(value: unknown): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= 65_535;
}

function isPortRange(value: unknown): boolean {
  const [, first, last = first] = (typeof value === 'string' && /^([1-9]\d*)(?:-([1-9]\d*))?$/.exec(value)) || [];
  return isPort(Number(first)) && isPort(Number(last)) && Number(first) <= Number(last);
}

function isNetwork(value: unknown): boolean {
  const [, ip = '', bits = '0'] = (typeof value === 'string' && /^([\da-f.:]+)(?:\/(\d+))?$/i.exec(value)) || [];
  return isIP(ip) !== 0 && Number(bits) <= (isIP(ip) === 4 ? 32 : 128);
}

/** Leaves out unknown keys and invalid values. */
export function choicesIn(value: unknown): Partial<Choices> {
  if (!isObject(value)) return {};
  return Object.fromEntries(
    Object.entries(isChoice).flatMap(([name, isValid]) => (isValid(value[name]) ? [[name, value[name]]] : [])),
  );
}

/** Null: this host is not set up for apps. */
export function readChoices(configDir: string): Partial<Choices> | null {
  const stored = readStored(fileOf(configDir));
  return stored && choicesIn(stored);
}

/** Throws for an invalid value, because setup would replace it with the default. */
function readStored(file: string): JsonObject | null {
  if (!existsSync(file)) return null;
  refuseNewerFile('setup', file);
  try {
    const stored: unknown = JSON.parse(readTextFile(file));
    if (!isObject(stored)) throw new Error('expected an object');
    const [invalid] =
      Object.entries(isChoice).find(([name, isValid]) => name in stored && !isValid(stored[name])) ?? [];
    if (invalid !== undefined) throw new Error(`${invalid} has an invalid value`);
    return stored;
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}; remove it and run "stellwerk setup" with all options`);
  }
}

/** Keeps unknown keys. Returns whether the choices changed. */
export function writeChoices(configDir: string, choices: Choices): boolean {
  const file = fileOf(configDir);
  return ensureText(
    file,
    `${JSON.stringify({ ...readStored(file), ...choices, format: formats.setup.number }, null, 2)}\n`,
  );
}

function fileOf(configDir: string): string {
  return join(configDir, 'setup.json');
}
