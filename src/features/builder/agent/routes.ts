// The routes of builds. Any host accepts them, and passes them on to the host of the build.

import { senderOf } from '../../../agent/operations/sender.ts';
import { outputRefusal, refusalFor } from '../../../http/access/rights.ts';
import { route } from '../../../http/implement.ts';
import { json, problem, RequestFailure, type Route } from '../../../http/route.ts';
import type { BuildsView } from '../api.ts';
import { builderContract as contract } from '../contract.ts';
import type { BuildInput } from '../messages.ts';
import { cancelCall, followCall, inputCall, listCall, startCall } from '../peers/messages.ts';
import { type HostCalls, tooLarge } from './calls.ts';
import { anybody, type BuilderHosts } from './hosts.ts';
import type { Builder } from './ports.ts';
import type { BuildQueue } from './queue.ts';
import { startRefusal } from './rights.ts';
import type { BuildStore } from './store.ts';

export interface RouteOptions {
  readonly calls: Pick<HostCalls, 'onHost'>;
  readonly hosts: Pick<BuilderHosts, 'hostFor'>;
  readonly queue: BuildQueue;
  readonly store: Pick<BuildStore, 'list'>;
  readonly add: Builder['queue'];
  /** The hosts that may have builds. */
  names(): readonly string[];
}

/** A follower gets an answer after this time at the latest. */
const waitMs = 4_000;
/** Fits into a request between agents without TLS. Base64 can be cut at each multiple of four. */
const smallPartLength = 56 * 1024;

function requireNone(refusal: string | null): void {
  if (refusal !== null) throw new RequestFailure(403, refusal);
}

export function buildRoutes({ calls, hosts, queue, store, add, names }: RouteOptions): readonly Route[] {
  const start = calls.onHost(startCall, async (request, sender) => json(add(request, sender).build));
  // An error can quote the output of a build, which not every reader may see.
  const list = calls.onHost(listCall, async () => json(store.list().map((each) => ({ ...each, error: null }))), 3_000);
  const follow = calls.onHost(
    followCall,
    async ({ id, from, seen, answers, isBrief }, { principal, grant }) => {
      requireNone(outputRefusal(grant, queue.summary(id).app));
      const active = queue.active(id);
      const isClient = answers && active?.starter.principal === principal;
      if (isClient) active.build.noteClient();
      const view = await queue.view(id, from, seen, waitMs);
      return json(isClient && !isBrief ? view : { ...view, question: null });
    },
    waitMs + 6_000,
  );
  const input = calls.onHost(inputCall, async ([id, given], { principal, grant }) => {
    requireNone(startRefusal(grant, queue.summary(id).app));
    const active = queue.active(id);
    if (active === undefined) return problem(409, 'the build has ended');
    // The release names the person who has started the build.
    requireNone(active.starter.principal === principal ? null : `only ${active.build.summary.by} sends to this build`);
    await active.build.take(given);
    return json({});
  });
  const cancel = calls.onHost(cancelCall, async (id, { principal, grant }) => {
    requireNone(refusalFor(grant, queue.summary(id).app));
    const { build } = queue.active(id) ?? {};
    build?.stop('cancelled', `${principal === 'token' ? 'an administrator' : principal} has cancelled the build.`);
    return json((await build?.ended) ?? queue.summary(id));
  });

  async function all(app: string | undefined): Promise<BuildsView> {
    const replies = await Promise.all(names().map(async (host) => ({ host, reply: await list(host, null, anybody) })));
    const builds = replies.flatMap(({ reply }) => ('error' in reply.json ? [] : reply.json));
    return {
      builds: builds
        .filter((each) => app === undefined || each.app === app || each.app.startsWith(`${app}_`))
        .sort((a, b) => b.queuedMs - a.queuedMs),
      silent: replies.filter(({ reply }) => reply.status !== 200).map(({ host }) => host),
    };
  }

  return [
    route(contract, 'GET /v1/builds', async ({ query }) => json(await all(query.app))),
    route(contract, 'POST /v1/builds', async ({ body, raw }) => {
      const sender = senderOf(raw);
      requireNone(startRefusal(sender.grant, body.app));
      const host =
        body.host === undefined ? await hosts.hostFor(body.app, body.source.kind === 'commit') : known(body.host);
      return start(host, body, sender);
    }),
    route(contract, 'GET /v1/builds/:host/:id', ({ params: { host, id }, query: { brief, ...query }, raw }) =>
      follow(known(host), { id, ...query, isBrief: brief }, senderOf(raw)),
    ),
    route(contract, 'POST /v1/builds/:host/:id/input', async ({ params: { host, id }, body, raw }) => {
      const send = (each: BuildInput) => input(known(host), [id, each], senderOf(raw));
      let reply = await send(body);
      if (reply.status !== tooLarge || !('part' in body) || body.part === null) return reply;
      for (let at = 0; at < body.part.length && (at === 0 || reply.status === 200); at += smallPartLength)
        reply = await send({ part: body.part.slice(at, at + smallPartLength) });
      return reply;
    }),
    route(contract, 'POST /v1/builds/:host/:id/cancel', ({ params: { host, id }, raw }) =>
      cancel(known(host), id, senderOf(raw)),
    ),
  ];

  function known(host: string): string {
    if (names().includes(host)) return host;
    throw new RequestFailure(404, `there is no host ${host} with a builder`);
  }
}
