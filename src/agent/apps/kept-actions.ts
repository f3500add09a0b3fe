// Gives the rollback and the deployment of a kept release the present secrets, restrictions and databases. The result is
// a release of its own, because standbys and backups know a release only by its file.
import { keptPlan } from '../../apps/changes/kept-plan.ts';
import type { KeptPlan, KeptWish } from '../../apps/model/api.ts';
import type { Release } from '../../apps/model/release.ts';
import { type AppState, type AppsState, appsOf } from '../../apps/model/state.ts';
import { storedSecrets } from '../../apps/model/stored-secrets.ts';
import { errorText } from '../../base/error-text.ts';
import { isObject, type Json, type JsonObject } from '../../base/json.ts';
import { route } from '../../http/implement.ts';
import { json, RequestFailure, type Route } from '../../http/route.ts';
import type { RecordStore } from '../records/store.ts';
import { appsContract as contract } from './contract.ts';
import { requireDeployer } from './for-deployers.ts';
import type { Releases } from './releases.ts';

export interface KeptActionOptions {
  readonly state: () => AppsState | null;
  readonly release: Releases['find'];
  readonly records: Pick<RecordStore, 'all'>;
  /** Returns the id when the scheduler of this host can read the release. */
  readonly upload: (app: string, release: Release) => Promise<string>;
}

export function keptPlanRoute(options: KeptActionOptions): Route {
  return route(contract, 'POST /v1/apps/:app/rollback-release', ({ params, body, grant }) => {
    requireDeployer(grant, params.app);
    const app = appNamed(options, params.app);
    return json((app && planOf(options, app, body)) ?? {});
  });
}

/** Adds `substitute`, the id of the release that is to run. Other actions stay as they are. */
export async function completeAction(options: KeptActionOptions, action: Json): Promise<Json> {
  if (!isObject(action) || !isObject(action.button)) return action;
  const { substitute: _claimed, ...button } = action.button;
  const isKept = button.action === 'rollback' || (button.action === 'deploy' && typeof button.release === 'number');
  const app = isKept ? appNamed(options, button.role) : undefined;
  if (app === undefined) return action;
  const wish = wishIn(button.action === 'deploy' ? { action: 'deploy', to: button.release ?? null } : button);
  const plan = planOf(options, app, wish);
  const substitute = plan && (await substituteFor(options, app, plan, button.careful === true));
  return { ...action, button: { ...button, ...(plan && { to: plan.to, substitute }) } };
}

async function substituteFor(
  options: KeptActionOptions,
  app: AppState,
  plan: KeptPlan,
  isCareful: boolean,
): Promise<string> {
  const own = app.releases.find(({ number }) => number === plan.to)?.id ?? '';
  if (plan.changes.length === 0) return own;
  try {
    return await options.upload(app.name, plan.release);
  } catch (error) {
    const isOptional = !plan.changes.includes('secrets') && !plan.changes.includes('restrictions');
    if (isOptional && !isCareful) return own;
    const advice = isOptional
      ? `To give the databases the image and the limit of r${plan.to}, which may not fit their data, add --yes.`
      : `Deploy the commit of r${plan.to} instead.`;
    throw new RequestFailure(
      409,
      `r${plan.to} cannot get the present ${plan.changes.join(' and ')}: ${errorText(error)}\n${advice}`,
    );
  }
}

function appNamed({ state }: KeptActionOptions, name: unknown): AppState | undefined {
  return appsOf(state()).find((app) => app.name === name);
}

/** The scheduler checks a button, and refuses it in its own words. */
function wishIn({ action, to, withData, withSecrets }: JsonObject): KeptWish {
  return {
    action: action === 'deploy' ? action : 'rollback',
    to: typeof to === 'number' ? to : undefined,
    withData: withData === true,
    withSecrets: withSecrets === true,
  };
}

function planOf({ release, records }: KeptActionOptions, app: AppState, wish: KeptWish): KeptPlan | null {
  const plan = keptPlan(
    { app, release: (number) => release(app, number), stored: storedSecrets(records, app.name) },
    wish,
  );
  if (typeof plan === 'string') throw new RequestFailure(409, plan);
  return plan;
}
