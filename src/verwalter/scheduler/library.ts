import actions from '../../apps/policy/apps/actions.lua';
import after from '../../apps/policy/apps/after.lua';
import autoscale from '../../apps/policy/apps/autoscale.lua';
import avoid from '../../apps/policy/apps/avoid.lua';
import copies from '../../apps/policy/apps/copies.lua';
import domains from '../../apps/policy/apps/domains.lua';
import doors from '../../apps/policy/apps/doors.lua';
import failover from '../../apps/policy/apps/failover.lua';
import feedback from '../../apps/policy/apps/feedback.lua';
import handover from '../../apps/policy/apps/handover.lua';
import images from '../../apps/policy/apps/images.lua';
import instances from '../../apps/policy/apps/instances.lua';
import jobs from '../../apps/policy/apps/jobs.lua';
import leftovers from '../../apps/policy/apps/leftovers.lua';
import move from '../../apps/policy/apps/move.lua';
import naming from '../../apps/policy/apps/naming.lua';
import once from '../../apps/policy/apps/once.lua';
import place from '../../apps/policy/apps/place.lua';
import plan from '../../apps/policy/apps/plan.lua';
import ports from '../../apps/policy/apps/ports.lua';
import priority from '../../apps/policy/apps/priority.lua';
import promote from '../../apps/policy/apps/promote.lua';
import publish from '../../apps/policy/apps/publish.lua';
import rebalance from '../../apps/policy/apps/rebalance.lua';
import regression from '../../apps/policy/apps/regression.lua';
import releases from '../../apps/policy/apps/releases.lua';
import renames from '../../apps/policy/apps/renames.lua';
import replace from '../../apps/policy/apps/replace.lua';
import roles from '../../apps/policy/apps/roles.lua';
import round from '../../apps/policy/apps/round.lua';
import router from '../../apps/policy/apps/router.lua';
import saving from '../../apps/policy/apps/saving.lua';
import secrets from '../../apps/policy/apps/secrets.lua';
import shape from '../../apps/policy/apps/shape.lua';
import sharing from '../../apps/policy/apps/sharing.lua';
import sizes from '../../apps/policy/apps/sizes.lua';
import sleep from '../../apps/policy/apps/sleep.lua';
import stages from '../../apps/policy/apps/stages.lua';
import stored from '../../apps/policy/apps/stored.lua';
import time from '../../apps/policy/apps/time.lua';
import transfer from '../../apps/policy/apps/transfer.lua';
import tunnels from '../../apps/policy/apps/tunnels.lua';
import update from '../../apps/policy/apps/update.lua';
import verdict from '../../apps/policy/apps/verdict.lua';
import volumes from '../../apps/policy/apps/volumes.lua';
import wanted from '../../apps/policy/apps/wanted.lua';
import apps from '../../apps/policy/apps.lua';
import { hashText } from '../../base/canonical-json.ts';
import api from './lib/api.lua';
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
  after,
  autoscale,
  avoid,
  copies,
  domains,
  doors,
  failover,
  feedback,
  handover,
  images,
  instances,
  jobs,
  leftovers,
  move,
  naming,
  once,
  place,
  plan,
  ports,
  priority,
  promote,
  publish,
  rebalance,
  regression,
  releases,
  renames,
  replace,
  roles,
  round,
  router,
  saving,
  secrets,
  shape,
  sharing,
  sizes,
  sleep,
  stages,
  stored,
  time,
  transfer,
  tunnels,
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
