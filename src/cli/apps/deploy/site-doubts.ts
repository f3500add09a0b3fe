// What a deployment to some sites means for the others. Sites share no state, so only the command can tell.
import { type AppSites, otherSites, siteOfJobs } from '../../../apps/model/app-sites.ts';
import type { Release } from '../../../apps/model/release.ts';

export interface SiteChange {
  readonly app: string;
  /** The list that the cluster has. */
  readonly before: AppSites | undefined;
  readonly after: AppSites | undefined;
  /** The other sites are not deployed. */
  readonly isAlone: boolean;
  readonly release: Pick<Release, 'jobs' | 'prepare'>;
}

export function siteDoubts({ app, before, after, isAlone, release }: SiteChange): readonly string[] {
  const hasJobs = Object.keys(release.jobs).length > 0;
  const [oldFirst, newFirst] = [before?.names[0], after?.names[0]];
  const dropped = (before === undefined ? [] : otherSites(before)).filter((name) => !after?.names.includes(name));
  const doubts = dropped.map(
    (name) =>
      `The project no longer lists the site ${name}. It keeps serving ${app}${hasJobs && name === oldFirst ? ' and runs the jobs too' : ''}. To end that:  stellwerk apps remove ${app} --to ${name}`,
  );
  if (after === undefined || !isAlone) return doubts;
  const elsewhere = siteOfJobs(after);
  if (release.prepare !== undefined && elsewhere !== undefined)
    doubts.push(`prepare runs only in ${elsewhere}, and so not in this deployment. The release must work without it.`);
  if (!hasJobs || oldFirst === newFirst) return doubts;
  if (elsewhere === undefined && oldFirst !== undefined && !dropped.includes(oldFirst))
    doubts.push(`${oldFirst} runs the jobs too, until it gets the new order:  stellwerk deploy --to ${oldFirst}`);
  if (elsewhere !== undefined && siteOfJobs(before) === undefined)
    doubts.push(
      `${after.here} runs no jobs from now on. To run them in ${elsewhere}:  stellwerk deploy --to ${elsewhere}`,
    );
  return doubts;
}
