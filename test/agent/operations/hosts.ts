// Three hosts with real shared records, runners and routes. They reach each other through function calls.
import { setTimeout as sleep } from 'node:timers/promises';
import { onTestFinished } from 'vitest';
import type { OperationKind } from '../../../src/agent/operations/kind.ts';
import { operationRoutes } from '../../../src/agent/operations/routes.ts';
import { operationRunner } from '../../../src/agent/operations/runner.ts';
import { ownApi } from '../../../src/agent/parts/own-api.ts';
import { openRecords } from '../../../src/agent/records/store.ts';
import type { Session } from '../../../src/cli/remote/session.ts';
import { realTime } from '../../../src/client/clock.ts';
import type { AuditEntry } from '../../../src/http/access/audit.ts';
import type { Grant } from '../../../src/http/access/rights.ts';
import type { Route } from '../../../src/http/route.ts';
import type { Member, Peers } from '../../../src/verwalter/ports.ts';

export const admin: Grant = { role: 'admin', schedulerRoles: null };
const names = ['h1', 'h2', 'h3'] as const;
type Name = (typeof names)[number];
const copy = (value: unknown): unknown => JSON.parse(JSON.stringify(value));

/** h1 leads. `served` are the routes that the kind uses. */
export function threeHosts(kind: OperationKind, served: readonly Route[] = []) {
  const clock = { ...realTime, sleep: () => sleep(1) };
  const world = {
    away: new Set<string>(),
    /** Whom each host considers the leader. */
    leaders: { h1: 'h1', h2: 'h1', h3: 'h1' } as Record<Name, Name | null>,
    audited: [] as AuditEntry[],
    onRequest(_from: string, _body: object): void {},
  };
  const api = { streams: [], appNames: () => [], audit: (entry: AuditEntry) => void world.audited.push(entry) };
  const routesOf = new Map<string, readonly Route[]>();

  function open(hostname: Name) {
    const peers: Pick<Peers, 'members' | 'leadership' | 'onChange'> = {
      members: () =>
        names
          .filter((id) => id !== hostname)
          .map((id) => ({ id, addr: id, hostname: id, liveness: 'alive' }) as Member),
      leadership: () => ({ role: 'follower', epoch: 1, leaderId: world.leaders[hostname] ?? '', schedule: null }),
      onChange: () => () => {},
    };
    const http = {
      async postJson(addr: string, path: string, body: unknown): Promise<unknown> {
        world.onRequest(hostname, body as object);
        const route = routesOf.get(addr)?.find((each) => each.path === path);
        if (route === undefined || world.away.has(addr) || world.away.has(hostname)) throw new Error('no answer');
        if (Buffer.byteLength(JSON.stringify(body)) > 65_536) throw new Error('the body is too large');
        const reply = await route.handle({ principal: 'cluster', body: copy(body) } as never);
        return 'json' in reply ? copy(reply.json) : null;
      },
    };
    const records = openRecords({
      ...{ storageDir: null, keys: [Buffer.alloc(32, 1)], peers, http, needed: () => 2, random: Math.random, log() {} },
      nowMs: () => Date.now() + (hostname === 'h1' ? 3_600_000 : 0),
    });
    const isLeader = () => world.leaders[hostname] === hostname;
    const shared = { records, clock, isLeader, kinds: { [kind.name]: async () => kind } };
    const runner = operationRunner({
      ...{ ...shared, hostname, warn: console.error },
      apiFor: (operation) => ownApi({ ...api, routes: served }, operation),
    });
    records.onChange(runner.notice);
    const standAside = () => elect(hostname === 'h2' ? 'h3' : 'h2');
    const routes = operationRoutes({ ...shared, runner, peers, http, hasKey: true, standAside });
    routesOf.set(hostname, [records.route, ...routes]);
    onTestFinished(() => {
      world.leaders[hostname] = null;
      records.stop();
    });
    return { records, runner };
  }
  const hosts = { h1: open('h1'), h2: open('h2'), h3: open('h3') };

  /** Hosts that are away do not learn of it. */
  function elect(leader: Name | null): void {
    for (const name of names.filter((each) => !world.away.has(each))) {
      world.leaders[name] = leader;
      hosts[name].runner.notice();
    }
  }

  return {
    world,
    hosts,
    elect,
    /** A command that talks to h3. */
    client(principal = 'ada', grant = admin) {
      const routes = [...(routesOf.get('h3') ?? []), ...served];
      const requests = ownApi({ ...api, routes, audit() {} }, { id: '', starter: { principal, grant } });
      const lines: string[] = [];
      return {
        lines,
        cluster: { ...requests, user: principal, clock } as unknown as Session['cluster'],
        print: (_facts: object, ...texts: readonly string[]) => void lines.push(...texts),
        warn: (text: string) => void lines.push(text),
      };
    },
  };
}
