import { hashText } from '../canonical.ts';
import api from './lib/api.lua';
import actions from './lib/apps/actions.lua';
import doors from './lib/apps/doors.lua';
import handover from './lib/apps/handover.lua';
import instances from './lib/apps/instances.lua';
import jobs from './lib/apps/jobs.lua';
import leftovers from './lib/apps/leftovers.lua';
import move from './lib/apps/move.lua';
import place from './lib/apps/place.lua';
import plan from './lib/apps/plan.lua';
import releases from './lib/apps/releases.lua';
import renames from './lib/apps/renames.lua';
import replace from './lib/apps/replace.lua';
import roles from './lib/apps/roles.lua';
import round from './lib/apps/round.lua';
import router from './lib/apps/router.lua';
import shape from './lib/apps/shape.lua';
import update from './lib/apps/update.lua';
import verdict from './lib/apps/verdict.lua';
import volumes from './lib/apps/volumes.lua';
import wanted from './lib/apps/wanted.lua';
import apps from './lib/apps.lua';
import cron from './lib/cron.lua';
import daily from './lib/daily.lua';
import borrow from './lib/datacenters/borrow.lua';
import cover from './lib/datacenters/cover.lua';
import lend from './lib/datacenters/lend.lua';
import verdicts from './lib/datacenters/verdicts.lua';
import datacenters from './lib/datacenters.lua';
import explain from './lib/explain.lua';
import health from './lib/health.lua';
import hold from './lib/hold.lua';
import included from './lib/included.lua';
import metrics from './lib/metrics.lua';
import nodes from './lib/nodes.lua';
import pack from './lib/pack.lua';
import ramp from './lib/ramp.lua';
import rollout from './lib/rollout.lua';
import spread from './lib/spread.lua';
import threshold from './lib/threshold.lua';
import toolbox from './lib/toolbox.lua';

const appSteps = {
  actions,
  doors,
  handover,
  instances,
  jobs,
  leftovers,
  move,
  place,
  plan,
  releases,
  renames,
  replace,
  roles,
  round,
  router,
  shape,
  update,
  verdict,
  volumes,
  wanted,
};
const datacenterSteps = { borrow, cover, lend, verdicts };
const modules = {
  api,
  apps,
  cron,
  daily,
  datacenters,
  explain,
  health,
  hold,
  metrics,
  nodes,
  pack,
  ramp,
  rollout,
  spread,
  threshold,
  toolbox,
};

/** The built-in modules for `require "stellwerk/NAME"`: path → text. A scheduler's own files take precedence. */
export const library: Readonly<Record<string, string>> = Object.fromEntries([
  ...Object.entries(modules).map(([name, text]) => [`stellwerk/${name}.lua`, text]),
  ...Object.entries(appSteps).map(([name, text]) => [`stellwerk/apps/${name}.lua`, text]),
  ...Object.entries(datacenterSteps).map(([name, text]) => [`stellwerk/datacenters/${name}.lua`, text]),
]);

/** The main.lua of a configuration without one. */
export const includedScheduler: string = included;

export function librarySource(path: string): string | undefined {
  return Object.hasOwn(library, path) ? library[path] : undefined;
}

export const libraryHash: string = hashText(JSON.stringify(Object.entries(library)));
