// The routes of `stellwerk log-drains`.
import { drillOf } from '../../apps/model/drill.ts';
import { appNamePattern } from '../../apps/model/names.ts';
import { errorText } from '../../base/error-text.ts';
import { isObject, type Json, type JsonObject } from '../../base/json.ts';
import type { PeerClient } from '../../http/peers/peer-http.ts';
import { failable, type HttpReply, json, problem, type Route } from '../../http/route.ts';
import { readPrivateKeys } from '../../ssh/private-key.ts';
import { publicKeyLine } from '../../ssh/public-key.ts';
import type { Member, Peers } from '../../verwalter/ports.ts';
import { originOf } from '../alerts/receivers/address.ts';
import type { RecordStore } from '../records/store.ts';
import { type AddedDrain, type DrainsAnswer, drainNamePattern, drainsPath, type OwnDrain } from './api.ts';
import { isWider } from './reading/entry.ts';
import { drainsKind, storedDrains } from './stored.ts';
import { checkedProtocol, openTarget, type Target } from './target.ts';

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
const peerPath = '/v1/peer/log-drains';
const peerTimeoutMs = 3_000;
const maxPeerBytes = 1024 * 1024;
/** Each drain has a batch in the memory of one thread. */
const maxDrains = 8;
const maxApps = 100;

export function drainRoutes(options: DrainRoutesOptions): readonly Route[] {
  return [
    {
      method: 'GET',
      path: drainsPath,
      access: 'read',
      summary: 'The log drains without their credentials, the progress of each host, and the key that seals a URL',
      handle: async () => json(await list(options)),
    },
    {
      method: 'POST',
      path: drainsPath,
      // A drain gets the output of all apps that it names.
      access: 'admin',
      summary:
        '{"sealed", "name"?, "apps"?, "requests"?, "test"?} → tests and stores a log drain; {"name", "remove": true} → removes it',
      handle: failable(async ({ body, principal }) => {
        const given = isObject(body) ? body : {};
        await options.records.refresh();
        return given.remove === true ? remove(options, given) : add(options, given, principal);
      }),
    },
    {
      method: 'GET',
      path: peerPath,
      access: 'cluster',
      summary: 'The progress of the log drains on this host, for other agents',
      handle: () => json({ drains: options.own() }),
    },
  ];
}

async function list({ records, peers, http, keyFile, own }: DrainRoutesOptions): Promise<DrainsAnswer> {
  const read = readPrivateKeys(keyFile);
  const [key] = 'problem' in read ? [] : read.keys;
  const drains = storedDrains(records);
  const ask = async ({ addr, liveness }: Member): Promise<readonly OwnDrain[] | string> => {
    if (liveness === 'dead') return 'the host is gone';
    const answer = await http.getJson(addr, peerPath, peerTimeoutMs, maxPeerBytes).catch(() => null);
    const { drains: theirs } = (answer ?? {}) as { readonly drains?: readonly OwnDrain[] };
    return Array.isArray(theirs) ? theirs : 'its agent does not answer';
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

function isAppList(apps: Json): apps is string[] {
  const isName = (app: Json): boolean => typeof app === 'string' && appNamePattern.test(app);
  return Array.isArray(apps) && apps.length > 0 && apps.length <= maxApps && apps.every(isName);
}

function hintFor(target: Target): string {
  if (checkedProtocol(target) === 'syslog') return target.roots === null ? '. A private authority needs --ca-file' : '';
  return new URL(target.url).port === '4317' ? '. Port 4317 is that of gRPC; OTLP over HTTP usually has 4318' : '';
}

async function add(options: DrainRoutesOptions, body: JsonObject, by: string): Promise<HttpReply> {
  const { name: given = null, sealed, apps = null, requests = true } = body;
  if (given !== null && (typeof given !== 'string' || !drainNamePattern.test(given)))
    return problem(400, 'name: expected at most 32 lower-case letters, digits and dashes');
  if (apps !== null && !isAppList(apps))
    return problem(400, `apps: expected 1 to ${maxApps} names such as shop or shop_staging`);
  if (typeof requests !== 'boolean') return problem(400, 'requests: expected true or false');
  if (typeof sealed !== 'string') return problem(400, 'expected sealed');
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
  const error = body.test === false ? null : await options.test(target, by);
  if (error !== null)
    return problem(422, `${origin} has not accepted the test line, so nothing is stored: ${error}${hintFor(target)}`);
  const at = options.nowMs();
  const selectedAt = former === undefined || isWider({ apps, requests }, former) ? at : former.selectedAt;
  const record = { origin, sealed, apps, requests, addedAt: former?.addedAt ?? at, selectedAt, at, by };
  const untold = await options.records.set({ [`${drainsKind}/${name}`]: record });
  const added: AddedDrain = {
    name,
    origin,
    replaced: former !== undefined,
    unknownApps: (apps ?? []).filter((app) => !options.appNames().includes(app)),
  };
  return json({ ...added, untold });
}

async function remove({ records }: DrainRoutesOptions, { name }: JsonObject): Promise<HttpReply> {
  const names = storedDrains(records).map((each) => each.name);
  if (typeof name === 'string' && names.includes(name))
    return json({ name, untold: await records.set({ [`${drainsKind}/${name}`]: null }) });
  // The name may be a URL that was given by mistake.
  const known = names.length === 0 ? 'the cluster has none' : `there are ${names.join(', ')}`;
  return problem(404, `no drain has this name; ${known}`);
}
