import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Overview } from '../../agent/overview/api.ts';
import type { ActionAnswer, AppAction, AppsView, AppView, HostsAction, UsageView } from '../../apps/model/api.ts';
import { workOn } from '../../base/at-once.ts';
import { backoffMs } from '../../base/backoff.ts';
import { accepted, type ClientReply, errorOf } from '../../client/agent.ts';
import type { Cluster } from '../../client/cluster.ts';
import { AgentUnreachable } from '../../client/exits.ts';
import { suggestion } from '../../config/suggest.ts';

export type ActionResult = Exclude<ActionAnswer, { readonly error: string }>;

/** The scheduler has refused an action. */
export class Refusal extends Error {
  /** Set if the only reason is that volumes would be left unused. */
  readonly unused: readonly string[] | undefined;

  constructor({ error, unused }: Extract<ActionAnswer, { readonly error: string }>) {
    super(error);
    this.unused = unused;
  }
}

/** Long enough for an election or the restart of an agent. */
const usualPatienceMs = 45_000;
const roundSeconds = 15;

/**
 * Sends an action of an app or of the role `hosts`, and repeats it while the leader changes or asks for it. Throws the
 * scheduler's refusal, or AgentUnreachable if there is no leader.
 */
export async function sendAction(
  cluster: Pick<Cluster, 'post' | 'user'>,
  role: string,
  action: AppAction | HostsAction,
  patienceMs = usualPatienceMs,
): Promise<ActionResult> {
  const body = { button: { role, by: cluster.user, ...action } };
  const endMs = performance.now() + patienceMs;
  for (;;) {
    // The leader remembers its answer to a key, so `retry` needs a new one.
    const options = { timeoutMs: (roundSeconds + 10) * 1000, headers: { 'idempotency-key': randomUUID() } };
    const reply = await patiently(
      () => cluster.post(`/v1/wait_action?deadline=${roundSeconds}`, body, options),
      endMs - performance.now(),
    );
    const answer = (reply.status === 204 ? null : accepted(reply)) as ActionAnswer | null;
    if (typeof answer !== 'object' || answer === null)
      throw new Error(
        `the scheduler has ignored "${action.action}" for ${role}; does it use the module stellwerk/apps?`,
      );
    if (!('error' in answer)) return answer;
    if (answer.retry !== true || performance.now() >= endMs) throw new Refusal(answer);
    await sleep(100);
  }
}

/** Repeats a request while no agent or no leader answers. */
export async function patiently(send: () => Promise<ClientReply>, patienceMs = usualPatienceMs): Promise<ClientReply> {
  const endMs = performance.now() + patienceMs;
  for (let attempt = 1; ; attempt += 1) {
    try {
      const reply = await send();
      if (![502, 503, 504].includes(reply.status)) return reply;
      throw new AgentUnreachable(errorOf(reply));
    } catch (error) {
      if (!(error instanceof AgentUnreachable) || performance.now() >= endMs) throw error;
    }
    await sleep(backoffMs({ firstMs: 100, maxMs: 2_000 }, attempt));
  }
}

/** Null: there is no such app. */
export async function appView(cluster: Pick<Cluster, 'get'>, app: string): Promise<AppView | null> {
  const reply = await patiently(() => cluster.get(`/v1/apps/${encodeURIComponent(app)}`));
  return reply.status === 404 ? null : (accepted(reply) as AppView);
}

export async function overviewOf(cluster: Pick<Cluster, 'get'>): Promise<Overview> {
  return accepted(await patiently(() => cluster.get('/v1/overview'))) as Overview;
}

export async function appsView(cluster: Pick<Cluster, 'get'>): Promise<Partial<AppsView>> {
  const reply = await patiently(() => cluster.get('/v1/apps'));
  // Older agents do not know the path.
  return reply.status === 404 ? {} : (accepted(reply) as Partial<AppsView>);
}

export async function allApps(cluster: Pick<Cluster, 'get'>): Promise<readonly AppView[]> {
  return (await appsView(cluster)).apps ?? [];
}

export function appNamed(apps: readonly AppView[], name: string): AppView {
  const found = apps.find((app) => app.name === name);
  if (found !== undefined) return found;
  const names = apps.map((app) => app.name);
  throw new Error(
    `there is no app "${name}"${names.length === 0 ? '; deploy one with: stellwerk deploy' : suggestion(name, names)}`,
  );
}

/** Means over the last `seconds`. Null: the agent has no measurements. */
export async function usageOf(cluster: Pick<Cluster, 'get'>, app: string, seconds: number): Promise<UsageView | null> {
  const { status, value } = await cluster.get(`/v1/apps/${app}/usage?seconds=${seconds}&points=1`);
  return status === 200 ? (value as UsageView) : null;
}

export interface MeasuredApp extends AppView {
  readonly usage: UsageView | null;
}

/** `only` is null for all apps. */
export async function measuredApps(
  cluster: Pick<Cluster, 'get'>,
  only: string | null,
  seconds: number,
): Promise<readonly MeasuredApp[]> {
  return withUsage(cluster, await allApps(cluster), only, seconds);
}

export async function withUsage(
  cluster: Pick<Cluster, 'get'>,
  all: readonly AppView[],
  only: string | null,
  seconds: number,
): Promise<readonly MeasuredApp[]> {
  const apps = only === null ? all : [appNamed(all, only)];
  const usage = new Map<string, UsageView | null>();
  await workOn(apps, 4, async ({ name }) => void usage.set(name, await usageOf(cluster, name, seconds)));
  return apps.map((app) => ({ ...app, usage: usage.get(app.name) ?? null }));
}
