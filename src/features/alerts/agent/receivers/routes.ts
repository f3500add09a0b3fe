// The routes of `stellwerk receivers`.

import type { RecordStore } from '../../../../agent/records/store.ts';
import { errorText } from '../../../../base/error-text.ts';
import { originOf } from '../../../../base/url-origin.ts';
import { type ReplyOf, type RequestTo, route } from '../../../../http/implement.ts';
import { type JsonReply, json, problem, type Refusal, type Route } from '../../../../http/route.ts';
import { readPrivateKeys } from '../../../../ssh/private-key.ts';
import { publicKeyLine } from '../../../../ssh/public-key.ts';
import type { NotifyAnswer, TestResult } from '../../api.ts';
import { alertsContract as contract } from '../../contract.ts';
import type { Links } from '../../links.ts';
import { storedKeyOf } from '../../model/receiver-names.ts';
import { linkRecord, type ReceiverRecord, receiverRecords } from '../../records.ts';
import { openReceiver, type StoredEntry } from './of-records.ts';
import type { Receiver } from './receiver.ts';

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

type Changed = ReplyOf<typeof contract, 'POST /v1/notify'>;
type Addition = Exclude<RequestTo<typeof contract, 'POST /v1/notify'>['body'], { readonly remove: true }>;

export function notifyRoutes(options: NotifyRoutesOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/notify', async () => json(await notifyAnswer(options))),
    route(contract, 'POST /v1/notify', ({ body, principal }) =>
      body.remove === true ? remove(options, body.name) : add(options, body, principal),
    ),
    route(contract, 'POST /v1/notify/test', ({ body, principal }) => test(options, body.name, principal)),
    route(contract, 'POST /v1/notify/link', async ({ body }) => {
      const untold = await options.records.set(linkRecord.change(body.url));
      return json({ link: options.links(), untold });
    }),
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

async function add(options: NotifyRoutesOptions, body: Addition, by: string): Promise<Changed> {
  const { name: given, kind, sealed, minSeverity, deployments, output } = body;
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
  const error = body.test ? await options.test(receiver, by) : null;
  if (error !== null)
    return problem(422, `${origin} has not accepted the test message, so nothing is stored: ${error}`);
  // A repeated command changes the settings, instead of doubling each message.
  const same = options.stored().filter((each) => each.receiver?.url === receiver.url);
  const name = given ?? same[0]?.name ?? freeName(kind, options.stored());
  const replaced = options.stored().some((each) => each.name === name) || same.length > 0;
  const removals = same.map((each) => receiverRecords.change(each.name, null));
  const untold = await options.records.set(
    Object.assign({}, ...removals, receiverRecords.change(name, { ...settings, origin })),
  );
  return json({ name, kind, origin, replaced, untold });
}

function freeName(kind: string, stored: readonly StoredEntry[]): string {
  for (let number = 1; ; number += 1) {
    const name = number === 1 ? kind : `${kind}-${number}`;
    if (!stored.some((each) => each.name === name)) return name;
  }
}

function unknownName(stored: readonly StoredEntry[]): JsonReply<Refusal> {
  const names = stored.map(({ name }) => name).join(', ');
  // The name may be a URL that was given by mistake.
  return problem(404, `no receiver has this name; ${names === '' ? 'the cluster has none' : `there are ${names}`}`);
}

async function remove({ records, stored }: NotifyRoutesOptions, name: string): Promise<Changed> {
  if (!stored().some((each) => each.name === name)) return unknownName(stored());
  return json({ name, untold: await records.set(receiverRecords.change(name, null)) });
}

async function test(
  options: NotifyRoutesOptions,
  name: string | null,
  by: string,
): Promise<ReplyOf<typeof contract, 'POST /v1/notify/test'>> {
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
