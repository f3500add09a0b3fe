import { createHash } from 'node:crypto';
import { isObject, tryParseJson } from '../../base/json.ts';
import { idNumber } from '../../config/ids.ts';
import { type LoadedConfig, loadWith, type RefusedConfig, readSource, refusal } from '../../config/load.ts';
import { plainAbsolutePath } from '../../config/paths.ts';
import { readValues } from '../../config/plain-values.ts';
import type { ConfigProblem, Position } from '../../config/problem.ts';
import { list, mapping, optional, record, required } from '../../config/record.ts';
import { remembered } from '../../config/remembered.ts';
import {
  boolean,
  checked,
  decimal,
  integer,
  invalid,
  matching,
  nullable,
  oneOf,
  type Schema,
  scalar,
  startReading,
  text,
  type ValueOf,
} from '../../config/schema.ts';
import { makeProblem, maxFileBytes, parseYaml, type YamlSource } from '../../config/yaml-source.ts';
import { doorPorts } from '../doors/api.ts';
import { parseNetwork } from '../doors/networks.ts';
import { configName, ipAddress, namePattern } from './common.ts';
import { ciphertexts, duration, environmentName, secretsSchema } from './container.ts';
import { volumeIdentity } from './volume-identity.ts';

const secretsNamespace = matching(/^[a-zA-Z0-9_.-]*$/, 'a name of letters, digits, _, . and -');

/** A typo must not start a million containers. */
export const maxInstances = 10_000;

const idleTime = checked(decimal({ min: 1, max: 366 * 86_400 }, 'seconds'), (seconds) => ({
  value: Math.round(seconds * 1000),
}));

const door = record('a door', {
  port: required(integer({ min: doorPorts.first, max: doorPorts.last }, 'a port')),
  // Null: the port on which the program listens.
  target: optional(nullable(integer({ min: 1, max: 65_535 }, 'a port')), null),
  drain: optional(duration, 30_000),
  'sleep-after': optional(nullable(idleTime), null),
});

const reached = scalar('an IPv4 network as 10.0.3.0/24, or a process as SANDBOX/NAME or SANDBOX/NAME:PORT', (value) => {
  const found = /^[\w-]+(?:@[\w-]+)?\/[\w-]+(?::([1-9]\d*))?$/.exec(value);
  return parseNetwork(value) !== null || (found !== null && Number(found[1] ?? 1) <= 65_535) ? value : null;
});

const alias = matching(/^\w[\w.-]{0,252}$/, 'a host name of letters, digits, _, . and -');

const secretFile = record('a secret file', {
  sealed: required(ciphertexts),
  // A secret is text without NUL, so other content is encoded before it is sealed.
  base64: optional(boolean, false),
  mode: optional(integer({ min: 0, max: 0o777 }, 'a mode as 0o440,'), 0o444),
  user: optional(idNumber, 0),
  group: optional(idNumber, 0),
});

export type SecretFile = ValueOf<typeof secretFile>;

const filesId = matching(/^\w{1,64}$/, 'a word of up to 64 letters and digits');
/** The kept files of another entry of the sandbox, whose instance has ended. */
const formerKeys = { process: required(configName), id: required(filesId) };

const keepFiles = record('kept files', {
  id: required(filesId),
  // An instance that has no files yet takes over the first of these that exists.
  from: optional(list(record('former files', formerKeys)), []),
  // Another number restarts the instance.
  run: optional(integer({ min: 0, max: Number.MAX_SAFE_INTEGER }, 'a count'), 0),
});

const secretWord = matching(/^[^\0]+$/, 'a word');

/** The keys of a process config with their defaults. */
export const processSchema = record('process config', {
  kind: optional(oneOf(['Daemon', 'Command', 'Job']), 'Daemon'),
  image: required(text),
  config: required(plainAbsolutePath),
  instances: optional(integer({ min: 0, max: maxInstances }), 1),
  variables: optional(mapping(text, text), new Map<string, string>()),
  'ip-addresses': optional(list(ipAddress), []),
  'extra-secrets-namespaces': optional(list(secretsNamespace), []),
  // Extensions that the sandbox has to allow.
  environ: optional(mapping(environmentName, text), new Map<string, string>()),
  'secret-environ': optional(secretsSchema, new Map<string, readonly string[]>()),
  // By the variable of `environ` whose text names them.
  'secret-references': optional(
    mapping(environmentName, secretsSchema),
    new Map<string, ValueOf<typeof secretsSchema>>(),
  ),
  'secret-files': optional(mapping(plainAbsolutePath, secretFile), new Map<string, SecretFile>()),
  'secret-words': optional(mapping(secretWord, ciphertexts), new Map<string, readonly string[]>()),
  // Replaces the program of the container config. Empty: it stays.
  argv: optional(list(text), []),
  // The container has neither a program nor persistent volumes. Only `exec` does anything in it.
  bare: optional(boolean, false),
  door: optional(nullable(door), null),
  reaches: optional(list(reached), []),
  // It reaches only doors and names: neither the internet, nor the networks of `reaches`, nor ports of the hosts.
  offline: optional(boolean, false),
  'own-name': optional(nullable(configName), null),
  aliases: optional(mapping(configName, list(alias)), new Map<string, readonly string[]>()),
  'hostname-stem': optional(nullable(configName), null),
  'keep-files': optional(nullable(keepFiles), null),
  // By the name of a volume. A new one starts with what that instance had at the mount point.
  'fill-volumes': optional(
    nullable(mapping(text, record('former files', { ...formerKeys, image: required(text) }))),
    null,
  ),
  restart: optional(oneOf(['always', 'on-failure']), 'always'),
  volumes: optional(mapping(text, volumeIdentity), new Map<string, ValueOf<typeof volumeIdentity>>()),
});

export type ProcessConfig = ValueOf<typeof processSchema>;

export const processesSchema = mapping(configName, processSchema);

/** A process config in which individual entries may be refused. */
export interface LoadedProcesses extends LoadedConfig<ReadonlyMap<string, ProcessConfig>> {
  /** Names of invalid entries, which are omitted from `value`. */
  readonly refused: readonly string[];
  /** The problems of the refused entries. */
  readonly problems: readonly ConfigProblem[];
}

/**
 * Reads processes/NAME.yaml, which lists the processes of one sandbox. An empty file is an empty mapping. An error in
 * an entry refuses only that entry. The whole file is refused if it cannot be split into entries.
 */
export function loadProcesses(file: string): LoadedProcesses | RefusedConfig {
  return loadWith(file, parseProcesses, maxProcessesBytes);
}

/** Enough for 700 instances with 500 sealed variables each. */
export const maxProcessesBytes = 64 * 1024 * 1024;

const parseProcesses = remembered(readProcesses);

function readProcesses(file: string, bytes: Uint8Array): LoadedProcesses | RefusedConfig {
  if (bytes.length > maxFileBytes) return readLargeProcesses(file, bytes);
  const source = parseYaml(file, bytes);
  const whole = readSource(source, processesSchema);
  if (whole.kind === 'loaded') return { ...whole, refused: [], problems: [] };
  const refused = source.damaged ? null : refusedEntries(source);
  if (refused === null) return whole;
  const sound = skipping(refused);
  const rest = readSource({ ...source, problems: [] }, mapping(text, sound));
  if (rest.kind === 'refused') return whole;
  const value = new Map([...rest.value].flatMap(([name, entry]) => (entry === null ? [] : [[name, entry]])));
  return { ...rest, value, refused: [...refused], problems: whole.problems };
}

/** The parser of YAML would take seconds, so a large file must be JSON. Its problems have keys, but no lines. */
function readLargeProcesses(file: string, bytes: Uint8Array): LoadedProcesses | RefusedConfig {
  const problemAt = (key: string, message: string): ConfigProblem => makeProblem(file, null, key, message);
  const entries = bytes.length > maxProcessesBytes ? undefined : tryParseJson(new TextDecoder().decode(bytes));
  if (!isObject(entries)) {
    const expected = `at most ${maxFileBytes} bytes of YAML, or ${maxProcessesBytes} of JSON`;
    return refusal(file, [problemAt('', `too large; expected ${expected}`)]);
  }
  const [value, refused, problems] = [new Map<string, ProcessConfig>(), [] as string[], [] as ConfigProblem[]];
  for (const [name, entry] of Object.entries(entries)) {
    const read = readValues({ [name]: entry }, { file, places: new Map() }, processesSchema);
    if (read.kind === 'loaded') for (const config of read.value.values()) value.set(name, config);
    else {
      refused.push(name);
      problems.push(...read.problems);
    }
  }
  return { kind: 'loaded', file, value, problemAt, refused, problems };
}

/** A schema that yields null for refused entries. */
function skipping(refused: ReadonlySet<string>): Schema<ProcessConfig | null> {
  return {
    ...processSchema,
    read: (reading, node, key) => (refused.has(key) ? null : processSchema.read(reading, node, key)),
  };
}

/** Returns the names of invalid entries, or null if there is an error outside all entries. */
function refusedEntries(source: YamlSource): ReadonlySet<string> | null {
  const reading = startReading(source);
  const refused = new Set<string>();
  const tolerant: Schema<null> = {
    ...processSchema,
    read(_, node, name) {
      if (!namePattern.test(name) || processSchema.read(reading, node, name) === invalid) refused.add(name);
      return null;
    },
  };
  const read = mapping(text, tolerant).read(reading, source.root, '');
  if (read === invalid) return null;
  const names = [...read.keys()];
  for (const { line, column } of source.problems) {
    const owner = names.findLast((name) => isBefore(reading.places.get(name), { line, column }));
    if (owner === undefined) return null;
    refused.add(owner);
  }
  return refused;
}

function isBefore(place: Position | undefined, { line, column }: Position): boolean {
  return place !== undefined && (place.line < line || (place.line === line && place.column <= column));
}

/** Returns a message unless the image name denotes a folder exactly `levels` below image-dir. */
export function imageNameProblem(image: string, levels: number): string | null {
  const parts = image.split('/');
  if (parts.some((part) => part === '' || part === '.' || part === '..')) {
    return `${JSON.stringify(image)}: expected ${levels} folder name(s) joined by /, none of them empty, . or ..`;
  }
  if (parts.length === levels) return null;
  return `${JSON.stringify(image)} has ${parts.length} component(s); the sandbox's image-dir-levels is ${levels}`;
}

/** Identifies a run, so its text must be stable: fixed order of keys, variables sorted by UTF-16 units, no blanks. */
export function instanceJson(config: ProcessConfig, index: number): string {
  const address = config.ipAddresses[index];
  const namespaces = config.extraSecretsNamespaces;
  const pairs = [...config.variables].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
  const variables = pairs.map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`);
  return `{${[
    '"instances":1',
    `"image":${JSON.stringify(config.image)}`,
    `"config":${JSON.stringify(config.config)}`,
    ...(variables.length === 0 ? [] : [`"variables":{${variables.join(',')}}`]),
    ...(namespaces.length === 0 ? [] : [`"extra_secrets_namespaces":${JSON.stringify(namespaces)}`]),
    ...(address === undefined ? [] : [`"ip_address":${JSON.stringify(address)}`]),
    ...environDigest(config),
    ...(config.keepFiles?.run ? [`"run":${config.keepFiles.run}`] : []),
    `"kind":${JSON.stringify(config.kind)}`,
  ].join(',')}}`;
}

/** A digest, because the text is logged. A Job has none: stopping it for a change could not apply that change. */
function environDigest(config: ProcessConfig): readonly string[] {
  const { kind, environ, secretEnviron, secretFiles, secretWords, secretReferences } = config;
  const references = [...secretReferences].map(([variable, values]) => ['references', variable, ...values]);
  const words = [...secretWords].map((entry) => ['word', ...entry]);
  const entries = [...environ, ...secretEnviron, ...secretFiles, ...words, ...references]
    .map((entry) => JSON.stringify(entry))
    .sort();
  if (kind === 'Job' || entries.length === 0) return [];
  return [`"environ_digest":"${createHash('sha256').update(entries.join()).digest('hex').slice(0, 32)}"`];
}
