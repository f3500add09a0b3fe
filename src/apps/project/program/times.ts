// Decides when jobs start, and how long they and `prepare` may take.
import { jobTimesText } from '../../model/job-times.ts';
import type { Release, ReleaseJob } from '../../model/release.ts';
import { chooser } from '../choose.ts';
import { appKeys, jobOnlyKeys } from '../manifest/keys.ts';
import type { Settings } from '../settings.ts';
import type { BuildContext } from '../sources/source.ts';
import type { ProgramInput } from './input.ts';

/** The field `at` of a job. */
export function startTimesOf({ project, declared, settings }: ProgramInput, at: string): string {
  const { keys, originOf } = project.manifest;
  const timezone = keys.jobs?.get(declared.name)?.timezone ?? null;
  const choose = chooser(jobOnlyKeys, { at, timezone }, (key) => originOf(declared.pathOf(key)), settings);
  choose('at');
  return choose('timezone') === jobOnlyKeys.timezone.default ? at : jobTimesText(at, timezone);
}

export function runLimitsOf({ project, declared, settings }: ProgramInput): Pick<ReleaseJob, 'timeoutMs' | 'retries'> {
  const { keys, originOf } = project.manifest;
  const { timeout = null, retries = null } = keys.jobs?.get(declared.name) ?? {};
  const choose = chooser(jobOnlyKeys, { timeout, retries }, (key) => originOf(declared.pathOf(key)), settings);
  const [timeoutMs, count] = [choose('timeout'), choose('retries')];
  return { ...(timeoutMs && { timeoutMs }), ...(count > 0 && { retries: count }) };
}

export function prepareTimeOf({ project }: BuildContext, settings: Settings): Pick<Release, 'prepareWithinMs'> {
  const { keys, originOf } = project.manifest;
  if (keys.prepare === null && keys.prepareWithin === null) return {};
  const prepareWithinMs = chooser(appKeys, keys, originOf, settings)('prepare-within');
  return prepareWithinMs === appKeys['prepare-within'].default ? {} : { prepareWithinMs };
}
