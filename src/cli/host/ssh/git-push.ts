// Relays a git push to the builder, and its deployments back. This user can act for anybody, so it never runs git.

import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.ts';
import { type AgentClient, errorOf } from '../../../client/agent.ts';
import type { Replied } from '../../../client/call.ts';
import { answerOf, ask, callOrNull } from '../../../client/call.ts';
import { AgentUnreachable, exits } from '../../../client/exits.ts';
import { followBuild } from '../../../features/builder/client.ts';
import type { RefOutcome } from '../../../features/builder/git/api.ts';
import type { GitRemote } from './git-request.ts';
import type { GitWire, RefStatus } from './git-wire.ts';

type Queued = Extract<RefOutcome, { readonly kind: 'queued' }>;
/** A host that does not answer may still have got the whole push. */
type Outcome = RefOutcome | { readonly ref: string; readonly kind: 'unknown'; readonly text: string };

const timeoutMs = 40_000;
/** Routers and firewalls drop connections that are silent during a long build. */
const keepAliveMs = 5_000;
/** git reads the report only after it has sent the whole pack, also one that nobody wants. */
const discardMs = 10_000;

export async function relayPush(cluster: AgentClient, { app, folder }: GitRemote, wire: GitWire): Promise<void> {
  const push = answered(await ask(cluster, 'POST /v1/git/:app/pushes', { params: { app }, timeoutMs }));
  const target = { params: { app: push.app, host: push.host, id: push.id }, timeoutMs };
  let isOver = false;
  let keepAlive: NodeJS.Timeout | undefined;

  /** It also tells the host that the client is still there. */
  async function follow(): Promise<readonly RefOutcome[]> {
    while (!isOver) {
      const { outcomes } = answered(await ask(cluster, 'GET /v1/git/:app/pushes/:host/:id', target));
      if (outcomes !== null) return outcomes;
    }
    return [];
  }

  async function sendPack(): Promise<void> {
    for (let piece = await wire.piece(); ; piece = await wire.piece()) {
      const body = { data: piece?.toString('base64') ?? null };
      if (!isOver) answered(await ask(cluster, 'POST /v1/git/:app/pushes/:host/:id/pack', { ...target, body }));
      if (piece === null) return;
    }
  }

  async function close(): Promise<void> {
    if (isOver) return;
    isOver = true;
    // The host also ends a push that nobody follows.
    await callOrNull(cluster, 'POST /v1/git/:app/pushes/:host/:id/close', target);
  }

  const followed = follow();
  followed.catch(() => {});
  try {
    wire.advertise(push);
    const commands = await wire.commands();
    if (commands === null) return;
    keepAlive = setInterval(wire.keepAlive, keepAliveMs);
    const hasPack = commands.updates.some(({ commit }) => commit !== null);
    const body = { ...commands, ...(folder !== undefined && { folder }) };
    const sent = ask(cluster, 'POST /v1/git/:app/pushes/:host/:id/commands', { ...target, body })
      .then(answered)
      .then(() => (hasPack ? sendPack() : undefined));
    const outcomes = await Promise.race([followed, sent.then(() => followed)]).catch((error: unknown) => {
      const kind = error instanceof AgentUnreachable ? 'unknown' : 'refused';
      return commands.updates.map(({ ref }): Outcome => ({ ref, kind, text: errorText(error) }));
    });
    await close();
    const statuses = await statusesOf(cluster, outcomes, wire);
    clearInterval(keepAlive);
    wire.report(statuses);
    await Promise.race([sent.catch(() => {}), sleep(discardMs, undefined, { ref: false })]);
  } finally {
    clearInterval(keepAlive);
    await close();
  }
}

/** The status 502 means that the host of the builds has not answered this one. */
function answered<A>(reply: Replied<A>): A {
  if (reply.status === 502) throw new AgentUnreachable(errorOf(reply));
  return answerOf(reply);
}

async function statusesOf(
  cluster: AgentClient,
  outcomes: readonly Outcome[],
  wire: GitWire,
): Promise<readonly RefStatus[]> {
  const texts = outcomes.flatMap((each) =>
    each.kind === 'queued' ? [] : `${each.kind === 'done' ? '' : 'error: '}${each.text}`,
  );
  if (texts.length > 0) wire.say([...new Set(texts)]);
  const statuses: RefStatus[] = [];
  for (const outcome of outcomes) {
    const { ref } = outcome;
    if (outcome.kind === 'unknown') {
      statuses.push({ ref, refusal: 'the result is unknown; see "stellwerk builds" and "stellwerk status"' });
      continue;
    }
    if (outcome.kind !== 'queued') {
      statuses.push({ ref, refusal: outcome.kind === 'done' ? null : 'see the error above' });
      continue;
    }
    statuses.push({ ref, refusal: await showBuild(cluster, outcome, wire) });
  }
  return statuses;
}

/** Returns why the push fails. Null: the deployment has succeeded. */
async function showBuild(cluster: AgentClient, { app, build }: Queued, wire: GitWire): Promise<string | null> {
  let hasDoubt = false;
  try {
    const exit = await followBuild(cluster, build, {
      write({ kind, code }, lines) {
        // The checks warn before a release is announced.
        if (kind === 'release' || (kind === 'warning' && code !== undefined)) hasDoubt = kind === 'warning';
        if (lines.length > 0) wire.say(lines);
      },
    });
    if (exit === exits.fine) return null;
    if (exit === exits.partly) return `${app} is only partly deployed`;
  } catch (error) {
    wire.say([`error: ${errorText(error)}`]);
    if (error instanceof AgentUnreachable)
      return `the result is unknown; see "stellwerk builds logs ${build.id}" and "stellwerk status ${app}"`;
  }
  if (hasDoubt) wire.say(['To answer a question with yes, push again with "-o yes". --force does not answer it.']);
  return `the deployment of ${app} has failed`;
}
