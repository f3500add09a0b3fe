import { hashText } from '../../base/canonical-json.ts';
import api from './lib/api.lua';
import beside from './lib/beside.lua';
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
import metrics from './lib/metrics.lua';
import nodes from './lib/nodes.lua';
import pack from './lib/pack.lua';
import ramp from './lib/ramp.lua';
import rollout from './lib/rollout.lua';
import spread from './lib/spread.lua';
import threshold from './lib/threshold.lua';
import toolbox from './lib/toolbox.lua';

const datacenterSteps = { borrow, cover, lend, verdicts };
const modules = {
  api,
  beside,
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

/** The built-in modules for `require "stellwerk/NAME"`. A scheduler's own files take precedence. */
export interface Library {
  /** Path → text. */
  readonly files: Readonly<Record<string, string>>;
  /** Of `files`. */
  readonly hash: string;
  /** The included scheduler: the main.lua of a configuration without one. */
  readonly main: string | null;
}

export function modulesIn(folder: string, texts: Readonly<Record<string, string>>): Library['files'] {
  return Object.fromEntries(Object.entries(texts).map(([name, text]) => [`${folder}/${name}.lua`, text]));
}

/** The modules of verwalter, and those that the caller adds. */
export function libraryWith(added: Library['files'], main: string | null = null): Library {
  const files = {
    ...modulesIn('stellwerk', modules),
    ...modulesIn('stellwerk/datacenters', datacenterSteps),
    ...added,
  };
  return { files, hash: hashText(JSON.stringify(Object.entries(files))), main };
}

export const baseLibrary: Library = libraryWith({});
