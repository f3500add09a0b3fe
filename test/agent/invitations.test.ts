import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, it, onTestFinished } from 'vitest';
import { admit, clockProblem, freeName, validMs } from '../../src/agent/invitations/admit.ts';
import { answerJoin, askToJoin, knowsSecret } from '../../src/agent/invitations/exchange.ts';
import { joinRequestSchema } from '../../src/agent/invitations/messages.ts';
import type { InvitationRecord } from '../../src/agent/invitations/records.ts';
import { type InvitationOptions, invitationRoutes } from '../../src/agent/invitations/routes.ts';
import {
  invitationText,
  memberInvitation,
  newName,
  parseInvitation,
  secretOf,
} from '../../src/agent/invitations/text.ts';
import { keyChangeFile } from '../../src/apps/setup/key-change.ts';
import type { Json } from '../../src/base/json.ts';
import { tryParse } from '../../src/base/schema.ts';
import { PeerError } from '../../src/http/peers/peer-http.ts';
import type { HttpReply, Route } from '../../src/http/route.ts';
import type { Leadership, Member } from '../../src/verwalter/ports.ts';

const clusterKey = Buffer.from('4f1c9be07a6d35821e90c4b7f2a8d36b', 'hex');
const now = 1_700_000_000_000;
const id = (letter: string): string => letter.repeat(32);
const joining = (letter: string) => ({ hostname: `host-${letter}`, machineId: id(letter), date: now });

describe('the text of an invitation', () => {
  const invitation = { name: '7k', secret: secretOf(clusterKey, '7k', now) };
  const text = invitationText(invitation);

  it('survives what people do to it', () => {
    expect(text).toMatch(/^([0-9a-z]{5}-){5}[0-9a-z]{5}$/);
    expect(parseInvitation(text)).toEqual(invitation);
    expect(parseInvitation(`  ${text.toUpperCase().replaceAll('-', ' ')}\n`)).toEqual(invitation);
    expect(parseInvitation(text.replaceAll('0', 'O').replaceAll('1', 'l'))).toEqual(invitation);
  });

  it('shows typing errors', () => {
    const changed = `${text.slice(0, 8)}${text[8] === 'a' ? 'b' : 'a'}${text.slice(9)}`;
    for (const wrong of ['', 'web1', text.slice(1), `${text}0`, changed]) expect(parseInvitation(wrong)).toBeNull();
  });

  it('differs between clusters, names and times', () => {
    const all = [
      secretOf(clusterKey, '7k', now),
      secretOf(Buffer.from(clusterKey).reverse(), '7k', now),
      secretOf(clusterKey, '7m', now),
      secretOf(clusterKey, '7k', now + 1),
    ];
    expect(new Set(all).size).toBe(4);
  });
});

describe('the exchange', () => {
  const secret = secretOf(clusterKey, '7k', now);
  const content = { keys: ['00ff'], join: ['10.0.0.1:8379'] };
  const sent = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

  it('hands the content to the one who asked', () => {
    const asking = askToJoin({ name: '7k', secret }, joining('a'));
    const request = tryParse(joinRequestSchema, sent(asking.request));
    expect(request).toEqual(asking.request);
    expect(knowsSecret(secret, request!)).toBe(true);
    expect(asking.open(sent(answerJoin(secret, request!, content)))).toEqual(content);
  });

  it('shows neither the secret nor the content to a listener, not even to one who finds the invitation later', () => {
    const asking = askToJoin({ name: '7k', secret }, joining('a'));
    const answer = answerJoin(secret, asking.request, content);
    const heard = JSON.stringify([asking.request, answer]);
    expect(heard).not.toContain(secret);
    expect(Buffer.from(answer.sealed, 'base64').includes('10.0.0.1')).toBe(false);
    expect(askToJoin({ name: '7k', secret }, joining('a')).open(answer)).toBeNull();
  });

  it('notices any change on the way, and a server that does not know the secret', () => {
    const asking = askToJoin({ name: '7k', secret }, joining('a'));
    expect(knowsSecret(secret, { ...asking.request, hostname: 'other' })).toBe(false);
    expect(knowsSecret(secretOf(clusterKey, '7m', now), asking.request)).toBe(false);
    const answer = answerJoin(secret, asking.request, content);
    const changed = Buffer.from(answer.sealed, 'base64');
    changed[20]! ^= 1;
    expect(asking.open({ ...answer, sealed: changed.toString('base64') })).toBeNull();
    expect(asking.open(answerJoin('guessed', asking.request, content))).toBeNull();
    for (const odd of [null, {}, { ...answer, point: '00' }, { ...answer, sealed: '' }]) {
      expect(asking.open(odd)).toBeNull();
    }
  });

  it('refuses requests that are none', () => {
    const { request } = askToJoin({ name: '7k', secret }, joining('a'));
    for (const odd of [null, [], {}, { ...request, version: 2 }, { ...request, point: 'ab' }, { ...request, mac: 1 }]) {
      expect(tryParse(joinRequestSchema, odd)).toBeUndefined();
    }
  });
});

describe('who may join', () => {
  const record: InvitationRecord = { expires: now + validMs, uses: 1, hosts: [] };
  const host = { hostname: 'web2', machineId: id('b') };

  it('admits as many hosts as the invitation says, and each of them again', () => {
    const first = admit(record, host, [], now);
    expect(first).toEqual({ kind: 'admitted', record: { ...record, hosts: [id('b')] } });
    const used = { ...record, hosts: [id('b')] };
    expect(admit(used, host, [], now).kind).toBe('admitted');
    expect(admit(used, { hostname: 'web3', machineId: id('c') }, [], now)).toMatchObject({ status: 410 });
    expect(admit({ ...used, uses: 2 }, { hostname: 'web3', machineId: id('c') }, [], now).kind).toBe('admitted');
  });

  it('refuses an expired invitation', () => {
    expect(admit(record, host, [], now + validMs)).toMatchObject({
      status: 410,
      error: expect.stringMatching(/expired.*stellwerk hosts invite/),
    });
  });

  it('refuses a copied machine id and a name that is in use, but not a host that comes back', () => {
    const known = [{ id: id('a'), hostname: 'web1', alive: true }];
    expect(admit(record, { hostname: 'web2', machineId: id('a') }, known, now)).toMatchObject({
      error: expect.stringContaining('/etc/machine-id'),
    });
    expect(admit(record, { hostname: 'web1', machineId: id('b') }, known, now)).toMatchObject({
      error: expect.stringContaining('hostnamectl'),
    });
    expect(admit(record, { hostname: 'web1', machineId: id('a') }, known, now).kind).toBe('admitted');
    const dead = [{ id: id('a'), hostname: 'web1', alive: false }];
    expect(admit(record, { hostname: 'web1', machineId: id('b') }, dead, now).kind).toBe('admitted');
  });

  it('compares the clocks', () => {
    expect(clockProblem(now + 30_000, now, 'web1')).toBeNull();
    expect(clockProblem(now - 45_000, now, 'web1')).toMatch(/45 s behind the clock of web1.*timedatectl/);
  });

  it('uses the names of expired invitations again', () => {
    const records = new Map<string, Json>();
    const pick = <T>(list: readonly T[]): T | undefined => list[0];
    for (let round = 0; round < 500; round++) {
      const at = now + round * validMs;
      const name = freeName(records, at, pick);
      records.set(name!, { expires: at + validMs, uses: 1, hosts: [] });
    }
    expect(records.size).toBe(32);
    while (freeName(records, now, pick) !== null) records.set(newName(), { expires: now + 1, uses: 1, hosts: [] });
    expect(records.size).toBeLessThan(400);
  });
});

/** Nodes whose requests to each other are function calls. Values reach the others `delayMs` later. */
function cluster(leader: number | null, names = ['web1', 'web2', 'web3'], configDir = '/nonexistent') {
  const away = new Set<number>();
  let nowMs = now;
  const stores = names.map(() => new Map<string, Json>());
  const members = names.map(
    (hostname, index): Member => ({
      id: id(String(index)),
      addr: `10.0.0.${index}:8379`,
      hostname,
      name: hostname,
      knownSince: 0,
      lastReportDirect: 0,
      liveness: 'alive',
      schedule: null,
      errors: 0,
    }),
  );
  const http: Pick<InvitationOptions['http'], 'postJson'> = {
    async postJson(addr, path, body) {
      const index = members.findIndex((member) => member.addr === addr);
      if (away.has(index)) throw new PeerError(addr, path, 'connection refused');
      const reply = await ask(index, path, body);
      if (reply.status !== 200) throw new PeerError(addr, path, 'refused', reply.status);
      return jsonOf(reply);
    },
  };
  const nodes = names.map((_, own): readonly Route[] => {
    const leadership: Leadership =
      leader === null
        ? { role: 'none', epoch: 1 }
        : leader === own
          ? { role: 'leader', epoch: 1 }
          : { role: 'follower', epoch: 1, leaderId: id(String(leader)), schedule: null };
    return invitationRoutes({
      records: {
        get: (key) => stores[own]!.get(key) ?? null,
        all: (kind) => new Map([...stores[own]!].map(([key, value]) => [key.slice(kind.length + 1), value] as const)),
        async setWithoutMajority(changes) {
          await new Promise((resolve) => setTimeout(resolve, 5));
          for (const store of stores) for (const [key, value] of Object.entries(changes)) store.set(key, value);
          return [];
        },
      },
      keys: [clusterKey],
      peers: {
        self: members[own]!,
        members: () => members.filter((_member, index) => index !== own),
        leadership: () => leadership,
      },
      http: { ...http, getJson: () => Promise.reject(new Error('no answer')) },
      place: () => ({ addresses: [members[own]!.addr], isBehindNat: false }),
      options: { port: 8380 },
      configDir,
      nowMs: () => nowMs,
      againMs: 1,
    });
  });
  const ask = async (index: number, path: string, body: unknown, remoteAddress = '127.0.0.1'): Promise<HttpReply> => {
    const route = nodes[index]!.find((each) => each.path === path)!;
    return route.handle({ body: JSON.parse(JSON.stringify(body)), remoteAddress } as never);
  };
  const invite = async (hosts = 1): Promise<string> => {
    const reply = jsonOf(await ask(0, '/v1/invite', { hosts })) as { readonly invitation: string };
    return reply.invitation;
  };
  const join = async (index: number, text: string, letter: string): Promise<readonly [status: number, value: Json]> => {
    const asking = askToJoin(parseInvitation(text)!, { ...joining(letter), date: nowMs });
    const reply = await ask(index, '/v1/join', asking.request, `10.0.0.${letter}`);
    return [reply.status, reply.status === 200 ? asking.open(jsonOf(reply)) : (jsonOf(reply) as Json)];
  };
  return {
    ask,
    invite,
    join,
    away,
    stores,
    wait(ms: number) {
      nowMs += ms;
    },
  };
}

const jsonOf = (reply: HttpReply): unknown => ('json' in reply ? JSON.parse(JSON.stringify(reply.json)) : null);

describe('the routes', () => {
  it('give no keys to anybody while these are being replaced', async () => {
    const configDir = mkdtempSync(`${tmpdir()}/key-change-`);
    onTestFinished(() => rmSync(configDir, { recursive: true }));
    const { ask, invite, join } = cluster(1, undefined, configDir);
    const text = await invite();
    writeFileSync(keyChangeFile(configDir), JSON.stringify({ names: ['cluster'], keys: {}, done: ['cluster accept'] }));
    expect(await join(2, text, 'a')).toEqual([409, { error: expect.stringContaining('keys replace') }]);
    expect((await ask(0, '/v1/invite', {})).status).toBe(409);
  });

  it('let one host join through any host, which then knows the key and the others', async () => {
    const { invite, join } = cluster(1);
    const text = await invite();
    expect(await join(2, text, 'a')).toEqual([
      200,
      {
        addresses: ['10.0.0.2:8379'],
        isBehindNat: false,
        seenAs: '10.0.0.a',
        keys: [clusterKey.toString('hex')],
        options: { port: 8380 },
        join: ['10.0.0.2:8379', '10.0.0.0:8379', '10.0.0.1:8379'],
        hosts: ['web3', 'web1', 'web2'],
        ownScheduler: false,
        apps: null,
      },
    ]);
    // Its answer may have been lost.
    expect((await join(0, text, 'a'))[0]).toBe(200);
    expect(await join(0, text, 'b')).toEqual([410, { error: expect.stringContaining('already used') }]);
  });

  it('admit one of two hosts that use one invitation at the same time through different hosts', async () => {
    const { invite, join } = cluster(0);
    for (let round = 0; round < 20; round++) {
      const text = await invite();
      const all = await Promise.all([join(1, text, 'a'), join(2, text, 'b'), join(0, text, 'c')]);
      expect(all.map(([status]) => status).sort()).toEqual([200, 410, 410]);
    }
  });

  it('work without a leader, and with one that does not answer', async () => {
    const without = cluster(null);
    expect((await without.join(1, await without.invite(), 'a'))[0]).toBe(200);
    const { invite, join, away } = cluster(2);
    const text = await invite();
    away.add(2);
    expect((await join(1, text, 'a'))[0]).toBe(200);
  });

  it('admit several hosts if the invitation is for several', async () => {
    const { invite, join } = cluster(0);
    const text = await invite(2);
    const all = await Promise.all([join(1, text, 'a'), join(2, text, 'b'), join(0, text, 'c')]);
    expect(all.map(([status]) => status).sort()).toEqual([200, 200, 410]);
  });

  it('refuse an expired invitation, a late clock and a foreign invitation', async () => {
    const { invite, join, ask, wait } = cluster(0);
    const text = await invite();
    const late = askToJoin(parseInvitation(text)!, { ...joining('a'), date: now - 31_000 });
    expect(jsonOf(await ask(1, '/v1/join', late.request))).toEqual({ error: expect.stringContaining('31 s behind') });
    wait(validMs);
    expect(await join(1, text, 'a')).toEqual([410, { error: expect.stringContaining('expired') }]);
    const foreign = invitationText({ name: parseInvitation(text)!.name, secret: secretOf(clusterKey, 'zz', now) });
    expect(await join(1, foreign, 'a')).toEqual([403, { error: expect.stringContaining('does not know') }]);
  });

  it('answer a host that has the cluster key already, without an invitation', async () => {
    const { ask } = cluster(0);
    const asking = askToJoin(memberInvitation(clusterKey), joining('a'));
    expect(asking.open(jsonOf(await ask(1, '/v1/join', asking.request)))).toMatchObject({
      hosts: ['web2', 'web1', 'web3'],
    });
    const foreign = askToJoin(memberInvitation(Buffer.from(clusterKey).reverse()), joining('a'));
    expect((await ask(1, '/v1/join', foreign.request)).status).toBe(403);
  });

  it('refuse a host that was removed, until somebody takes it back', async () => {
    const { invite, join, stores } = cluster(0);
    const text = await invite();
    stores[1]!.set(`forgotten/${id('a')}`, { hostname: 'host-a', at: now });
    expect(await join(1, text, 'a')).toEqual([
      409,
      { error: expect.stringContaining('stellwerk hosts remove --undo') },
    ]);
    stores[1]!.set(`forgotten/${id('a')}`, null);
    expect((await join(1, text, 'a'))[0]).toBe(200);
  });

  it('limit wrong attempts of an address, not those of others', async () => {
    const { invite, join, wait } = cluster(0);
    const text = await invite();
    const wrong = invitationText({ name: parseInvitation(text)!.name, secret: secretOf(clusterKey, 'zz', now) });
    for (let tries = 0; tries < 20; tries++) expect((await join(1, wrong, 'a'))[0]).toBe(403);
    expect((await join(1, text, 'a'))[0]).toBe(429);
    expect((await join(1, text, 'b'))[0]).toBe(200);
    wait(60_000);
    expect((await join(1, wrong, 'a'))[0]).toBe(403);
  });

  it('give invitations to this host only, for a sensible number of hosts', async () => {
    const { ask } = cluster(0);
    expect((await ask(0, '/v1/invite', {}, '192.0.2.7')).status).toBe(403);
    for (const hosts of [0, 101, 1.5, '2']) expect((await ask(0, '/v1/invite', { hosts })).status).toBe(400);
  });
});
