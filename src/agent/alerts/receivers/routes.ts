// The routes of `stellwerk receivers`.
import { errorText } from '../../../base/error-text.ts';
import { isObject, type JsonObject } from '../../../base/json.ts';
import { severities } from '../../../base/severity.ts';
import { failable, type HttpReply, json, problem, type Route } from '../../../http/route.ts';
import { readPrivateKeys } from '../../../ssh/private-key.ts';
import { publicKeyLine } from '../../../ssh/public-key.ts';
import type { RecordStore } from '../../records/store.ts';
import { type NotifyAnswer, notifyPath, receiverNamePattern, storedKeyOf, type TestResult } from '../api.ts';
import { type Links, linkKey, parseBase } from '../links.ts';
import { originOf } from './address.ts';
import type { Receiver } from './receiver.ts';
import { openReceiver, type ReceiverRecord, type StoredEntry } from './stored.ts';

export interface NotifyRoutesOptions {
  readonly records: Pick<RecordStore, 'set'>;
  readonly stored: () => readonly StoredEntry[];
  /** The receivers in the files of this host. */
  readonly ofFiles: () => readonly Receiver[];
  readonly keyFile: string;
  readonly links: () => Links;
  /** By key or file: why the host that serves a receiver cannot deliver. */
  readonly failures: () => Promise<ReadonlyMap<string, string>>;
  /** Sends a test message from this host. Returns the error; null: accepted. */
  readonly test: (receiver: Receiver, by: string) => Promise<string | null>;
  readonly nowMs: () => number;
}

type Change = (options: NotifyRoutesOptions, body: JsonObject, by: string) => Promise<HttpReply>;

export function notifyRoutes(options: NotifyRoutesOptions): readonly Route[] {
  const change = (path: string, summary: string, handle: Change): Route => ({
    method: 'POST',
    path,
    access: 'admin',
    summary,
    handle: failable(({ body, principal }) => handle(options, isObject(body) ? body : {}, principal)),
  });
  return [
    {
      method: 'GET',
      path: notifyPath,
      access: 'read',
      summary: 'The receivers of the cluster without their URLs, and the key that seals a URL',
      handle: async () => json(await notifyAnswer(options)),
    },
    change(
      notifyPath,
      '{"kind", "sealed", "name"?, "minSeverity"?, "deployments"?, "output"?, "test"?} → tests and stores a receiver; {"name", "remove": true} → removes it',
      (...given) => (given[1].remove === true ? remove(...given) : add(...given)),
    ),
    change(`${notifyPath}/test`, '{"name"?} → sends a test message to one receiver or to all', test),
    change(`${notifyPath}/link`, '{"url"} → sets the address of the web UI in notifications; null removes it', setLink),
  ];
}

async function notifyAnswer({ stored, keyFile, links, failures }: NotifyRoutesOptions): Promise<NotifyAnswer> {
  const read = readPrivateKeys(keyFile);
  const [key] = 'problem' in read ? [] : read.keys;
  const errors = await failures();
  return {
    publicKey: key === undefined ? null : publicKeyLine(key.publicKey),
    link: links(),
    receivers: stored().map(({ name, record: { sealed: _, ...record } }) => ({
      name,
      ...record,
      error: errors.get(storedKeyOf(name)) ?? null,
    })),
  };
}

async function add(options: NotifyRoutesOptions, body: JsonObject, by: string): Promise<HttpReply> {
  const { name: given = null, kind, sealed, deployments = false, output = true, minSeverity: min = 'warning' } = body;
  const minSeverity = severities.find((each) => each === min);
  if (given !== null && (typeof given !== 'string' || !receiverNamePattern.test(given)))
    return problem(400, 'name: expected at most 32 lower-case letters, digits and dashes');
  if (typeof kind !== 'string' || typeof sealed !== 'string') return problem(400, 'expected kind and sealed');
  if (minSeverity === undefined) return problem(400, `minSeverity: expected one of ${severities.join(', ')}`);
  if (typeof deployments !== 'boolean' || typeof output !== 'boolean')
    return problem(400, 'deployments, output: expected true or false');
  if (deployments && (kind === 'alertmanager' || kind === 'heartbeat'))
    return problem(400, `the format ${kind} cannot announce deployments`);
  const settings: ReceiverRecord = {
    kind,
    origin: '',
    sealed,
    minSeverity,
    deployments,
    output,
    at: options.nowMs(),
    by,
  };
  let receiver: Receiver;
  try {
    receiver = openReceiver(given ?? kind, settings, options.keyFile);
  } catch (error) {
    return problem(400, errorText(error));
  }
  const origin = originOf(receiver.url);
  const error = body.test === false ? null : await options.test(receiver, by);
  if (error !== null)
    return problem(422, `${origin} has not accepted the test message, so nothing is stored: ${error}`);
  // A repeated command changes the settings, instead of doubling each message.
  const same = options.stored().filter((each) => each.receiver?.url === receiver.url);
  const name = given ?? same[0]?.name ?? freeName(kind, options.stored());
  const replaced = options.stored().some((each) => each.name === name) || same.length > 0;
  const untold = await options.records.set({
    ...Object.fromEntries(same.map((each) => [storedKeyOf(each.name), null])),
    [storedKeyOf(name)]: { ...settings, origin },
  });
  return json({ name, kind, origin, replaced, untold });
}

function freeName(kind: string, stored: readonly StoredEntry[]): string {
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? kind : `${kind}-${number}`;
    if (!stored.some((each) => each.name === name)) return name;
  }
}

function unknownName(stored: readonly StoredEntry[]): HttpReply {
  const names = stored.map(({ name }) => name).join(', ');
  // The name may be a URL that was given by mistake.
  return problem(404, `no receiver has this name; ${names === '' ? 'the cluster has none' : `there are ${names}`}`);
}

async function remove({ records, stored }: NotifyRoutesOptions, { name }: JsonObject, _by: string): Promise<HttpReply> {
  const entry = stored().find((each) => each.name === name);
  if (entry === undefined) return unknownName(stored());
  return json({ name, untold: await records.set({ [storedKeyOf(entry.name)]: null }) });
}

async function test(options: NotifyRoutesOptions, { name = null }: JsonObject, by: string): Promise<HttpReply> {
  const all = [
    ...options.stored(),
    ...options.ofFiles().map((receiver) => ({ name: receiver.file, receiver, problem: null })),
  ].filter((each) => each.name === (name ?? each.name));
  if (all.length === 0)
    return name === null
      ? problem(404, 'there is no receiver; add one: stellwerk receivers add URL')
      : unknownName(options.stored());
  const results = all.map(
    async (each): Promise<TestResult> => ({
      name: each.name,
      error:
        each.receiver === null
          ? (each.problem ?? `this host has no ${options.keyFile}; ask another one with --to`)
          : await options.test(each.receiver, by),
    }),
  );
  return json({ results: await Promise.all(results) });
}

async function setLink({ records, links }: NotifyRoutesOptions, { url }: JsonObject): Promise<HttpReply> {
  const base = typeof url === 'string' ? parseBase(url) : null;
  if (url !== null && base === null)
    return problem(400, 'expected an address without a password or a path, such as https://stellwerk.example.com');
  const untold = await records.set({ [linkKey]: base });
  return json({ link: links(), untold });
}
