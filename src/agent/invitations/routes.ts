import { randomInt } from 'node:crypto';
import pLimit from 'p-limit';
import { barsJoining, readKeyChange } from '../../apps/setup/key-change.ts';
import { errorText } from '../../base/error-text.ts';
import { isObject, type JsonObject } from '../../base/json.ts';
import { isOwnAddress } from '../../base/own-address.ts';
import { retry } from '../../base/retry.ts';
import { attempts } from '../../http/access/attempts.ts';
import { route } from '../../http/implement.ts';
import { askPeer } from '../../http/peers/ask-peer.ts';
import { type PeerClient, PeerError } from '../../http/peers/peer-http.ts';
import { json, problem, type Route } from '../../http/route.ts';
import { followedLeader } from '../../verwalter/leader.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { RecordStore } from '../records/store.ts';
import { removedRecords } from '../removal/records.ts';
import { admit, type Candidate, clockProblem, freeName, type Verdict, validMs } from './admit.ts';
import { invitationsContract as contract } from './contract.ts';
import { answerJoin, type JoinRequest, knowsSecret } from './exchange.ts';
import { type InvitationRecord, invitationRecords } from './records.ts';
import { invitationText, memberInvitation, secretOf } from './text.ts';
import { configWelcome, type Welcome } from './welcome.ts';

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
    const record = invitationRecords.get(records, name) ?? given;
    const members = peers
      .members()
      .map(({ id, hostname, liveness }) => ({ id, hostname, alive: liveness === 'alive' }));
    const known = [...members, { ...peers.self, alive: true }];
    const verdict = admit(record, host, known, nowMs());
    if (verdict.kind === 'admitted' && verdict.record !== record) {
      await records.setWithoutMajority(invitationRecords.change(name, verdict.record));
    }
    return verdict;
  };

  const askLeader = async (name: string, host: Candidate, record: InvitationRecord): Promise<Verdict> => {
    const ask = (): Promise<Verdict> | null => {
      const addr = followedLeader(peers)?.addr;
      if (addr === undefined) return null;
      return askPeer(http, contract, 'POST /v1/peer/admit', {
        addr,
        body: { name, host, record },
        timeoutMs,
        maxBytes,
      });
    };
    // If the leader has answered, another attempt would not help.
    const when = (error: unknown): boolean => !(error instanceof PeerError && error.status !== null);
    const verdict = await retry(ask, { when, attempts: leaderTries, pause: options.againMs ?? 1_000 }).catch(
      () => null,
    );
    return verdict ?? decide(name, host, record);
  };

  const invite = route(contract, 'POST /v1/invite', async ({ body: { hosts }, remoteAddress }) => {
    const [key] = keys;
    if (key === undefined)
      return problem(409, 'this host has no cluster key yet. Make a cluster first: stellwerk setup');
    if (!isOwnAddress(remoteAddress)) {
      return problem(403, 'invitations are not sent over the network: run this on a host of the cluster');
    }
    if (barsJoining(readKeyChange(options.configDir))) return problem(409, changingKeys);
    const now = nowMs();
    const name = freeName(records.all(invitationRecords.kind), now, (list) => list[randomInt(list.length || 1)]);
    if (name === null) return problem(409, 'too many invitations are valid: wait until one of them expires');
    const expires = now + validMs;
    const untold = await records.setWithoutMajority(
      invitationRecords.change(name, { expires, uses: hosts, hosts: [] }),
    );
    return json({ invitation: invitationText({ name, secret: secretOf(key, name, expires) }), expires, hosts, untold });
  });

  const join = route(contract, 'POST /v1/join', async ({ body: request, remoteAddress }) => {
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
    const record = invitationRecords.get(records, request.invitation);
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
    if (removedRecords.get(records, machineId) !== null) {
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
    return json(answerJoin(secret, request, welcome));
  });

  /** Gossip also works through a NAT that only lets answers in, so it does not show that a host can be reached. */
  const callBack = route(contract, 'POST /v1/peer/call-back', async ({ body }) => {
    const member = peers.members().find(({ id }) => id === body.id);
    if (member === undefined) return json({ error: 'no packet of it has arrived' });
    const error = await http
      .getJson(member.addr, '/status', timeoutMs, 256 * 1024)
      .then(
        (status) => (isObject(status) && status.id === member.id ? null : `another host answers at ${member.addr}`),
        errorText,
      );
    return json({ error });
  });

  return [
    callBack,
    invite,
    join,
    route(contract, 'POST /v1/peer/admit', async ({ body }) => json(await decide(body.name, body.host, body.record))),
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
