// Decides when jobs start, and how long they and `prepare` may take.
import { jobTimesText } from '../../model/job-times.ts';
import type { Release, ReleaseJob } from '../../model/release.ts';
import { chooser } from '../choose.ts';
import { appKeys, jobOnlyKeys } from '../manifest/keys.ts';
import type { Settings } from '../settings.ts';
import type { BuildContext } from '../sources/source.ts';
import { upgradeText } from '../upgrade-text.ts';
import type { ProgramInput } from './input.ts';

/** The field `at` of a job. */
export function startTimesOf({ project, declared, settings, outdatedHosts }: ProgramInput, at: string): string {
  const { keys, originOf, errorAt } = project.manifest;
  const timezone = keys.jobs?.get(declared.name)?.timezone ?? null;
  const choose = chooser(jobOnlyKeys, { at, timezone }, (key) => originOf(declared.pathOf(key)), settings);
  choose('at');
  if (choose('timezone') === jobOnlyKeys.timezone.default) return at;
  if (outdatedHosts.length > 0) throw errorAt(declared.pathOf('timezone'), upgradeText('this key', outdatedHosts));
  return jobTimesText(at, timezone);
}

/** A leader of version 0.3.0 would accept these fields and ignore them. */
export function runLimitsOf({
  project,
  declared,
  settings,
  earlierHosts = [],
}: ProgramInput): Pick<ReleaseJob, 'timeoutMs' | 'retries'> {
  const { keys, originOf, errorAt } = project.manifest;
  const { timeout = null, retries = null } = keys.jobs?.get(declared.name) ?? {};
  const choose = chooser(jobOnlyKeys, { timeout, retries }, (key) => originOf(declared.pathOf(key)), settings);
  const [timeoutMs, count] = [choose('timeout'), choose('retries')];
  if (earlierHosts.length > 0 && (timeoutMs || count))
    throw errorAt(declared.pathOf(timeoutMs ? 'timeout' : 'retries'), upgradeText('this key', earlierHosts));
  return { ...(timeoutMs && { timeoutMs }), ...(count > 0 && { retries: count }) };
}

export function prepareTimeOf(
  { project, outdatedHosts }: BuildContext,
  settings: Settings,
): Pick<Release, 'prepareWithinMs'> {
  const { keys, originOf, errorAt } = project.manifest;
  if (keys.prepare === null && keys.prepareWithin === null) return {};
  const prepareWithinMs = chooser(appKeys, keys, originOf, settings)('prepare-within');
  if (prepareWithinMs === appKeys['prepare-within'].default) return {};
  if (outdatedHosts.length > 0) throw errorAt('prepare-within', upgradeText('this key', outdatedHosts));
  return { prepareWithinMs };
}
