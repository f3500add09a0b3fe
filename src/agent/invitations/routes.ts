import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import pLimit from 'p-limit';
import { barsJoining, readKeyChange } from '../../apps/setup/key-change.ts';
import { errorText } from '../../base/error-text.ts';
import { isObject, type Json, type JsonObject } from '../../base/json.ts';
import { isOwnAddress } from '../../base/own-address.ts';
import { attempts } from '../../http/access/attempts.ts';
import { type PeerClient, PeerError } from '../../http/peers/peer-http.ts';
import { failable, type HttpReply, type HttpRequest, json, problem, type Route } from '../../http/route.ts';
import { followedLeader } from '../../verwalter/leader.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { RecordStore } from '../records/store.ts';
import { removedKind } from '../removal/follow.ts';
import {
  admit,
  type Candidate,
  clockProblem,
  freeName,
  type InvitationRecord,
  maxHosts,
  readInvitationRecord,
  type Verdict,
  validMs,
} from './admit.ts';
import { answerJoin, type JoinRequest, knowsSecret, readJoinRequest } from './exchange.ts';
import { callBackPath, invitePath, joinPath } from './paths.ts';
import { invitationText, memberInvitation, secretOf } from './text.ts';
import { configWelcome, type Welcome } from './welcome.ts';

const admitPath = '/v1/peer/admit';

export interface InvitationOptions {
  /** A cluster without a majority may need new hosts to regain it. */
  readonly records: Pick<RecordStore, 'get' | 'all' | 'setWithoutMajority'>;
  readonly keys: readonly Uint8Array[];
  readonly peers: Pick<Peers, 'self' | 'members' | 'leadership'>;
  readonly http: Pick<PeerClient, 'getJson' | 'postJson'>;
  /** What a new host learns of the addresses of this one. */
  readonly place: () => Pick<Welcome, 'addresses' | 'isBehindNat'>;
  readonly options: JsonObject;
  readonly configDir: string;
  readonly nowMs: () => number;
  /** Pause before the leader is asked again. */
  readonly againMs?: number;
}

const timeoutMs = 3_000;
const maxBytes = 16 * 1024;
/** These attempts outlast the election of a new leader. */
const leaderTries = 8;
/** Enough addresses to discover the rest of the cluster. */
const maxJoin = 5;
const changingKeys =
  'the keys of the cluster are being replaced. Complete that first: stellwerk keys replace HOST…. If this host was a member, remove it for that time: stellwerk hosts remove --force HOST';

/**
 * The leader decides who may join, so that an invitation for one host admits only one. Without a leader, the host that
 * receives the request decides. Two hosts can then join with one invitation if they ask different hosts before those
 * have synchronised. That window lasts milliseconds, or until a network partition heals.
 */
export function invitationRoutes(options: InvitationOptions): readonly Route[] {
  const { records, keys, peers, http, nowMs } = options;
  const guesses = attempts();

  const inTurn = pLimit(1);
  // One at a time, so that each decision sees the uses that the former ones have stored.
  const decide = (name: string, host: Candidate, given: InvitationRecord): Promise<Verdict> =>
    inTurn(decideNow, name, host, given);
  const decideNow = async (name: string, host: Candidate, given: InvitationRecord): Promise<Verdict> => {
    // The node that asks may know an invitation that has not reached this one yet.
    const record = readInvitationRecord(records.get(`invitation/${name}`)) ?? given;
    const members = peers
      .members()
      .map(({ id, hostname, liveness }) => ({ id, hostname, alive: liveness === 'alive' }));
    const known = [...members, { ...peers.self, alive: true }];
    const verdict = admit(record, host, known, nowMs());
    if (verdict.kind === 'admitted' && verdict.record !== record) {
      await records.setWithoutMajority({ [`invitation/${name}`]: { ...verdict.record } });
    }
    return verdict;
  };

  const askLeader = async (name: string, host: Candidate, record: InvitationRecord): Promise<Verdict> => {
    for (let tries = 0; tries < leaderTries; tries++) {
      const addr = followedLeader(peers)?.addr;
      if (addr === undefined) break;
      try {
        return (await http.postJson(addr, admitPath, { name, host, record }, timeoutMs, maxBytes)) as Verdict;
      } catch (error) {
        // The leader has answered, so another attempt would not help.
        if (error instanceof PeerError && error.status !== null) break;
      }
      await sleep(options.againMs ?? 1_000);
    }
    return decide(name, host, record);
  };

  const invite = async ({ body, remoteAddress }: HttpRequest): Promise<HttpReply> => {
    const [key] = keys;
    if (key === undefined)
      return problem(409, 'this host has no cluster key yet. Make a cluster first: stellwerk setup');
    if (!isOwnAddress(remoteAddress)) {
      return problem(403, 'invitations are not sent over the network: run this on a host of the cluster');
    }
    if (barsJoining(readKeyChange(options.configDir))) return problem(409, changingKeys);
    const hosts = isObject(body) ? (body.hosts ?? 1) : 1;
    if (typeof hosts !== 'number' || !Number.isInteger(hosts) || hosts < 1 || hosts > maxHosts) {
      return problem(400, `hosts is a whole number from 1 to ${maxHosts}`);
    }
    const now = nowMs();
    const name = freeName(records.all('invitation'), now, (list) => list[randomInt(list.length || 1)]);
    if (name === null) return problem(409, 'too many invitations are valid: wait until one of them expires');
    const expires = now + validMs;
    const untold = await records.setWithoutMajority({ [`invitation/${name}`]: { expires, uses: hosts, hosts: [] } });
    return json({ invitation: invitationText({ name, secret: secretOf(key, name, expires) }), expires, hosts, untold });
  };

  const join = async ({ body, remoteAddress }: HttpRequest): Promise<HttpReply> => {
    const request = readJoinRequest(body);
    if (request === null) return problem(400, 'invalid join request; do both hosts have the same version?');
    const waitS = guesses.waitS(remoteAddress, request.mac, nowMs());
    if (waitS > 0) {
      return {
        ...problem(429, `too many wrong invitations from this address: wait ${waitS} s`),
        headers: { 'retry-after': String(waitS) },
      };
    }
    const member = keys
      .map(memberInvitation)
      .find((each) => each.name === request.invitation && knowsSecret(each.secret, request));
    const record = readInvitationRecord(records.get(`invitation/${request.invitation}`));
    const secret = member?.secret ?? (record === null ? null : usedSecret(keys, request, record.expires));
    guesses.note(remoteAddress, request.mac, secret !== null, nowMs());
    if (secret === null) {
      return problem(
        403,
        'this cluster does not know the invitation. It may be of another cluster, or replaced by a newer one. Print a new one on a host of this cluster: stellwerk hosts invite',
      );
    }
    const late = clockProblem(request.date, nowMs(), peers.self.hostname);
    if (late !== null) return problem(409, late);
    if (barsJoining(readKeyChange(options.configDir))) return problem(409, changingKeys);
    const { hostname, machineId } = request;
    if (records.get(`${removedKind}/${machineId}`) !== null) {
      return problem(
        409,
        `this host was removed from the cluster. Take it back on a host of the cluster, then run the same command again: stellwerk hosts remove --undo ${machineId}`,
      );
    }
    const verdict = record === null ? null : await askLeader(request.invitation, { hostname, machineId }, record);
    if (verdict?.kind === 'refused') return problem(verdict.status, verdict.error);
    const others = peers.members().filter(({ id, liveness }) => id !== machineId && liveness === 'alive');
    const welcome: Welcome = {
      keys: keys.map((key) => Buffer.from(key).toString('hex')),
      options: options.options,
      join: [peers.self, ...others].slice(0, maxJoin).map(({ addr }) => addr),
      ...options.place(),
      seenAs: remoteAddress,
      hosts: [peers.self, ...others].map((each) => each.hostname),
      ...configWelcome(options.configDir),
    };
    return json(answerJoin(secret, request, { ...welcome }));
  };

  /** Gossip also works through a NAT that only lets answers in, so it does not show that a host can be reached. */
  const callBack = async ({ body }: HttpRequest): Promise<HttpReply> => {
    const member = peers.members().find(({ id }) => isObject(body) && id === body.id);
    if (member === undefined) return json({ error: 'no packet of it has arrived' });
    const error = await http
      .getJson(member.addr, '/status', timeoutMs, 256 * 1024)
      .then(
        (status) => (isObject(status) && status.id === member.id ? null : `another host answers at ${member.addr}`),
        errorText,
      );
    return json({ error });
  };

  return [
    {
      method: 'POST',
      path: callBackPath,
      access: 'cluster',
      summary: '{"id": ID} → whether this host can connect to that one',
      handle: failable(callBack),
    },
    {
      method: 'POST',
      path: invitePath,
      access: 'admin',
      summary: '{"hosts": 1} → an invitation, that lets this many new hosts join within an hour',
      handle: failable(invite),
    },
    {
      method: 'POST',
      path: joinPath,
      access: 'open',
      summary: 'gives the cluster key to a new host that proves to have an invitation (stellwerk setup --join)',
      handle: failable(join),
    },
    {
      method: 'POST',
      path: admitPath,
      access: 'cluster',
      summary: 'whether a host may join, decided by the leader',
      async handle({ body }) {
        const { name, host, record: given } = (body ?? {}) as { name?: unknown; host?: Candidate; record?: Json };
        const record = readInvitationRecord(given ?? null);
        if (typeof name !== 'string' || !isObject(host) || record === null) return problem(400, 'not understood');
        return json(await decide(name, host as unknown as Candidate, record));
      },
    },
  ];
}

/**
 * Tries all cluster keys, because the first key may have changed since the invitation was created. Returns the secret
 * that the host used, or null if none matches.
 */
function usedSecret(keys: readonly Uint8Array[], request: JoinRequest, expires: number): string | null {
  const secrets = keys.map((key) => secretOf(key, request.invitation, expires));
  return secrets.find((secret) => knowsSecret(secret, request)) ?? null;
}
