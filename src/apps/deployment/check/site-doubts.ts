// What a deployment to some sites means for the others.

import { type AppSites, otherSites, siteOfJobs } from '../../model/app-sites.ts';
import type { Release } from '../../model/release.ts';
import type { Candidate } from '../candidate.ts';
import type { Findings } from './finding.ts';
import { findings } from './finding.ts';

export interface SiteChange {
  readonly app: string;
  /** The list that the cluster has. */
  readonly before: AppSites | undefined;
  readonly after: AppSites | undefined;
  /** The other sites are not deployed. */
  readonly isAlone: boolean;
  readonly release: Pick<Release, 'jobs' | 'prepare'>;
  /** The release already serves here. */
  readonly isUnchanged?: boolean;
  /** The jobs that are suspended here. */
  readonly suspended?: readonly string[];
}

export function changedSites(all: readonly Candidate[]): Findings {
  const isAlone = all.length === 1;
  const texts = all.flatMap(({ session: { app, sites }, view, release, isUnchanged = false }) => {
    const suspended = view?.jobs.flatMap((job) => (job.suspended ? job.name : [])) ?? [];
    return siteDoubts({ app, before: view?.sites, after: sites, isAlone, release, isUnchanged, suspended });
  });
  return findings('doubt', 'sites-changed', texts);
}

export function siteDoubts(change: SiteChange): readonly string[] {
  return [...droppedSites(change), ...prepareDoubts(change), ...(hasJobs(change) ? jobDoubts(change) : [])];
}

function hasJobs({ release }: SiteChange): boolean {
  return Object.keys(release.jobs).length > 0;
}

function droppedSites(change: SiteChange): readonly string[] {
  const { app, before, after } = change;
  return (before === undefined ? [] : otherSites(before))
    .filter((name) => !after?.names.includes(name))
    .map(
      (name) =>
        `The project no longer lists the site ${name}. It keeps serving ${app}${hasJobs(change) && name === before?.names[0] ? ' and runs the jobs too' : ''}. To end that, take it out of DNS, and then run:  stellwerk apps remove ${app} --to ${name}`,
    );
}

function prepareDoubts({ app, before, after, isAlone, release, isUnchanged }: SiteChange): readonly string[] {
  const [former, elsewhere] = [siteOfJobs(before), siteOfJobs(after)];
  if (release.prepare === undefined || after === undefined) return [];
  if (elsewhere !== undefined)
    return isAlone
      ? [`prepare runs only in ${elsewhere}, and so not in this deployment. The release must work without it.`]
      : [];
  return former !== undefined && isUnchanged
    ? [
        `prepare does not run, because this release already serves in ${after.here}. If ${former} has never run it, start its program:  stellwerk run --to ${after.here} ${app} PROGRAM`,
      ]
    : [];
}

function jobDoubts({ app, before, after, isAlone, suspended = [] }: SiteChange): readonly string[] {
  if (after === undefined) return [];
  const [former, elsewhere] = [siteOfJobs(before), siteOfJobs(after)];
  if (elsewhere !== undefined && former === undefined)
    return [
      ...(isAlone
        ? [`${after.here} runs no jobs from now on. To run them in ${elsewhere}:  stellwerk deploy --to ${elsewhere}`]
        : []),
      ...suspended.map(
        (job) =>
          `${job} is suspended only in ${after.here}. To keep it from starting in ${elsewhere}:  stellwerk jobs suspend ${app}/${job} --to ${elsewhere}`,
      ),
    ];
  if (elsewhere !== undefined || !isAlone) return [];
  if (before === undefined)
    return [
      `If ${app} already runs in ${otherSites(after).join(' or ')}, the jobs run there too, until you deploy without --to.`,
    ];
  return former !== undefined && after.names.includes(former)
    ? [`${former} runs the jobs too whenever it is up, until it gets the new order:  stellwerk deploy --to ${former}`]
    : [];
}
