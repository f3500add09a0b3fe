// Reads the releases that the cluster has kept.

import type { AgentClient } from '../../../client/agent.ts';
import { call, callOrNull } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { patient } from '../../../client/patient.ts';
import { presentRelease } from '../../../formats/release.ts';
import type { Comparison } from '../../changes/compare.ts';
import type { AppView, KeptPlan, KeptWish, ReleaseView } from '../../model/api.ts';
import type { Release } from '../../model/release.ts';

/** Without a number, the one that serves. Throws if there is none. */
export function releaseIn({ name, release, releases }: AppView, number: number | null = release): ReleaseView {
  const found = releases.find((each) => each.number === number);
  if (found !== undefined) return found;
  const kept = releases.length === 0 ? '' : `; it has ${releases.map((each) => `r${each.number}`).join(', ')}`;
  throw new Error(`${name} has no release ${number === null ? 'that serves' : `r${number}`}${kept}`);
}

export async function keptRelease(
  cluster: Pick<Cluster, 'get' | 'clock'>,
  app: string,
  number: number,
): Promise<Release> {
  return presentRelease(
    await call(patient(cluster), 'GET /v1/apps/:app/releases/:number', { params: { app, number } }),
  );
}

/** What the cluster would run for a kept release. Null: it has none, which the action reports. */
export async function keptPlanOf(cluster: Cluster, app: string, wish: KeptWish): Promise<KeptPlan | null> {
  const plan = await call(patient(cluster), 'POST /v1/apps/:app/rollback-release', { params: { app }, body: wish });
  return plan.changes ? plan : null;
}

/** The release that served before the one that serves. After a rollback, it has a higher number. */
export function releaseBefore({
  release,
  releases,
  updates,
}: Pick<AppView, 'release' | 'releases' | 'updates'>): number | undefined {
  const served = releases.filter(({ state }) => state === 'served').map(({ number }) => number);
  const replaced = updates.find((each) => each.release === release && served.includes(each.from ?? 0))?.from;
  return replaced ?? served.find((number) => number < (release ?? 0)) ?? served[0];
}

/** Compares two releases of the cluster. Null: the agent cannot, which must not disturb a deployment. */
export async function keptComparison(
  client: Pick<AgentClient, 'get'>,
  app: string,
  from: number,
  to: number,
): Promise<Comparison | null> {
  const found = await callOrNull(client, 'GET /v1/apps/:app/changes', { params: { app }, query: { from, to } });
  return found?.changes ? found : null;
}
