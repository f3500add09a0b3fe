// The routes of `stellwerk log-drains`.

import type { RecordStore } from '../../../agent/records/store.ts';
import { drillOf } from '../../../apps/model/drill.ts';
import { errorText } from '../../../base/error-text.ts';
import { originOf } from '../../../base/url-origin.ts';
import { type ReplyOf, type RequestTo, route } from '../../../http/implement.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import type { PeerClient } from '../../../http/peers/peer-http.ts';
import { json, problem, type Route } from '../../../http/route.ts';
import { readPrivateKeys } from '../../../ssh/private-key.ts';
import { publicKeyLine } from '../../../ssh/public-key.ts';
import type { Member, Peers } from '../../../verwalter/ports.ts';
import type { AddedDrain, DrainsAnswer, OwnDrain } from '../api.ts';
import { drainsContract as contract } from '../contract.ts';
import { isWider } from '../reading/entry.ts';
import { drainRecords, storedDrains } from '../records.ts';
import { checkedProtocol, openTarget, type Target } from '../target.ts';

export interface DrainRoutesOptions {
  readonly records: Pick<RecordStore, 'all' | 'set' | 'refresh'>;
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly http: Pick<PeerClient, 'getJson'>;
  readonly keyFile: string;
  readonly own: () => readonly OwnDrain[];
  readonly appNames: () => readonly string[];
  /** Sends a line from this host. Returns the error; null: accepted. */
  readonly test: (target: Target, by: string) => Promise<string | null>;
  readonly nowMs: () => number;
}

const drillProblem = 'this cluster is a drill, so it sends no logs';
const peerTimeoutMs = 3_000;
const maxPeerBytes = 1024 * 1024;
/** Each drain has a batch in the memory of one thread. */
const maxDrains = 8;

type Changed = ReplyOf<typeof contract, 'POST /v1/log-drains'>;
type Addition = Exclude<RequestTo<typeof contract, 'POST /v1/log-drains'>['body'], { readonly remove: true }>;

export function drainRoutes(options: DrainRoutesOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/log-drains', async () => json(await list(options))),
    route(contract, 'POST /v1/log-drains', async ({ body, principal }) => {
      await options.records.refresh();
      return body.remove === true ? remove(options, body.name) : add(options, body, principal);
    }),
    route(contract, 'GET /v1/peer/log-drains', () => json({ drains: options.own() })),
  ];
}

async function list({ records, peers, http, keyFile, own }: DrainRoutesOptions): Promise<DrainsAnswer> {
  const read = readPrivateKeys(keyFile);
  const [key] = 'problem' in read ? [] : read.keys;
  const drains = storedDrains(records);
  const ask = async ({ addr, liveness }: Member): Promise<readonly OwnDrain[] | string> => {
    if (liveness === 'dead') return 'the host is gone';
    const request = { addr, timeoutMs: peerTimeoutMs, maxBytes: maxPeerBytes };
    const answer = await askPeer(http, contract, 'GET /v1/peer/log-drains', request).catch(() => null);
    return answer?.drains ?? 'its agent does not answer';
  };
  const others = drains.length === 0 ? [] : peers.members();
  const answers = [
    { host: peers.self.hostname, answer: own() },
    ...(await Promise.all(others.map(async (member) => ({ host: member.hostname, answer: await ask(member) })))),
  ].sort((a, b) => a.host.localeCompare(b.host, 'en', { numeric: true }));
  return {
    publicKey: key === undefined ? null : publicKeyLine(key.publicKey),
    drains: drains.map(({ sealed: _sealed, addedAt: _addedAt, selectedAt: _selectedAt, ...drain }) => ({
      ...drain,
      hosts: answers.map(({ host, answer }) => {
        if (drillOf(records)) return { host, progress: null, problem: drillProblem };
        if (typeof answer === 'string') return { host, progress: null, problem: answer };
        const found = answer.find(({ name }) => name === drain.name);
        if (found === undefined) return { host, progress: null, problem: 'it does not know the drain yet' };
        const { name: _name, ...progress } = found;
        return { host, progress, problem: null };
      }),
    })),
  };
}

function hintFor(target: Target): string {
  if (checkedProtocol(target) === 'syslog') return target.roots === null ? '. A private authority needs --ca-file' : '';
  return new URL(target.url).port === '4317' ? '. Port 4317 is that of gRPC; OTLP over HTTP usually has 4318' : '';
}

async function add(options: DrainRoutesOptions, body: Addition, by: string): Promise<Changed> {
  const { name: given, sealed, apps, requests } = body;
  let target: Target;
  try {
    target = openTarget(sealed, options.keyFile);
  } catch (error) {
    return problem(400, errorText(error));
  }
  if (drillOf(options.records)) return problem(409, drillProblem);
  const [origin, stored] = [originOf(target.url), storedDrains(options.records)];
  const name = given ?? checkedProtocol(target);
  // A repeated command must neither double each line nor replace a drain unasked.
  const rival = given === null ? stored.find((each) => each.origin === origin || each.name === name) : undefined;
  if (rival !== undefined) {
    const choice = `To change it, add --name ${rival.name}. For a further drain, choose another name`;
    return problem(409, `the drain ${rival.name} already sends to ${rival.origin}. ${choice}`);
  }
  const former = stored.find((each) => each.name === name);
  if (former === undefined && stored.length >= maxDrains)
    return problem(409, `a cluster can have ${maxDrains} drains; remove one first`);
  const error = body.test ? await options.test(target, by) : null;
  if (error !== null)
    return problem(422, `${origin} has not accepted the test line, so nothing is stored: ${error}${hintFor(target)}`);
  const at = options.nowMs();
  const selectedAt = former === undefined || isWider({ apps, requests }, former) ? at : former.selectedAt;
  const record = { origin, sealed, apps, requests, addedAt: former?.addedAt ?? at, selectedAt, at, by };
  const untold = await options.records.set(drainRecords.change(name, record));
  const added: AddedDrain = {
    name,
    origin,
    replaced: former !== undefined,
    unknownApps: (apps ?? []).filter((app) => !options.appNames().includes(app)),
  };
  return json({ ...added, untold });
}

async function remove({ records }: DrainRoutesOptions, name: string): Promise<Changed> {
  const names = storedDrains(records).map((each) => each.name);
  if (names.includes(name)) return json({ name, untold: await records.set(drainRecords.change(name, null)) });
  // The name may be a URL that was given by mistake.
  const known = names.length === 0 ? 'the cluster has none' : `there are ${names.join(', ')}`;
  return problem(404, `no drain has this name; ${known}`);
}
