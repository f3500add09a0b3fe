// Deploys a project to its cluster, or to each of its sites.

import { isDeepStrictEqual } from 'node:util';
import { exits, UsageError } from '../../../client/exits.ts';
import { observerOf } from '../../../client/observer.ts';
import type { AppView } from '../../model/api.ts';
import { otherSites, siteOfJobs } from '../../model/app-sites.ts';
import type { Release } from '../../model/release.ts';
import { usedVolumes } from '../../model/state.ts';
import { ManifestError } from '../../project/failure.ts';
import { type Consent, requireConsent } from '../check/questions.ts';
import { spreadAction } from '../cluster/spread-action.ts';
import type { Connect, Connections, Session } from '../session.ts';
import { certificateWarnings, imageDoubts, secretDoubts, variableDoubts } from './site-comparison.ts';
import { siteDoubts } from './site-doubts.ts';
import { adviceNote, inTurn, openSites } from './site-list.ts';

/** A release that is built, and that its cluster would accept. Nothing has changed yet. */
export interface Checked {
  readonly session: Session;
  readonly release: Release;
  /** Null: the cluster does not have the app. */
  readonly view: AppView | null;
  /** The release already serves. */
  readonly isUnchanged: boolean;
  /** Deploys it, or prints the plan. Returns the exit code. */
  run(): Promise<number>;
}

export interface SitesWish extends Consent {
  /** The key `sites`. */
  readonly names: readonly string[] | null;
}

/** No site changes unless all accept their release. */
export async function deployToSites(
  connections: Connections,
  wish: SitesWish,
  check: (connect: Connect) => Promise<Checked>,
): Promise<number> {
  const { report } = connections;
  const opened = await openSites(connections, wish.names);
  const isAlone = opened.length === 1;
  const all: Checked[] = [];
  for (const { sites, connect } of opened) {
    if (!isAlone) report.print({ kind: 'check', site: sites?.here }, [`Checking the site ${sites?.here}`]);
    const checked = await check(connect).catch((error: Error) => {
      if (!isAlone && !(error instanceof ManifestError))
        error.message += `\nThat concerns the site ${sites?.here}. No site was changed.${adviceNote(sites)}`;
      throw error;
    });
    refuseVolumes(checked);
    all.push(checked);
  }
  const doubts = [
    ...all.flatMap((each) => doubtsOf(each, isAlone)),
    ...imageDoubts(all),
    ...secretDoubts(all),
    ...variableDoubts(all),
  ];
  for (const doubt of doubts) report.warn(doubt);
  const planCode = wish.isPlan ? await printPlans(connections, all) : null;
  if (doubts.length > 0) await requireConsent(report, wish);
  if (planCode !== null) return planCode;
  await handOverJobs(all);
  const [first] = all;
  if (isAlone && first !== undefined) return deployAlone(first);
  const turns = all.map(({ session, run }) => ({ ...session, run }));
  const code = await inTurn(connections, turns, (done) => remedy(all, done));
  if (code === exits.fine) for (const text of await certificateWarnings(all)) report.warn(text);
  return code;
}

function refuseVolumes({ session, release }: Checked): void {
  const [volume] = usedVolumes(release);
  if (session.sites !== undefined && volume !== undefined)
    throw new UsageError(
      `sites: ${session.app} has the volume "${volume}", so each site would have other data. Keep the data outside the app, or use cluster.`,
    );
}

function doubtsOf(
  { session: { app, sites }, view, release, isUnchanged }: Checked,
  isAlone: boolean,
): readonly string[] {
  const suspended = view?.jobs.flatMap((job) => (job.suspended ? job.name : [])) ?? [];
  return siteDoubts({ app, before: view?.sites, after: sites, isAlone, release, isUnchanged, suspended });
}

async function printPlans({ report }: Connections, all: readonly Checked[]): Promise<number> {
  let worst: number = exits.fine;
  for (const { session, run } of all) {
    if (all.length > 1) report.print({ kind: 'site', site: session.sites?.here }, [`# site ${session.sites?.here}`]);
    const first = siteOfJobs(session.sites);
    if (first !== undefined) report.note(`Jobs and prepare run only in ${first}, not in ${session.sites?.here}.`);
    worst = Math.max(worst, await run());
  }
  return worst;
}

/** The first site comes last, so that it takes the jobs only after all hosts of the others know that they have lost them. */
async function handOverJobs(all: readonly Checked[]): Promise<void> {
  const halfway = 'No release was sent, and it is possible that no site runs the jobs. Repeat the command.';
  for (const { session, view } of all.toReversed()) {
    const { cluster, app, sites, report } = session;
    if (view === null || view.removing || isDeepStrictEqual(view.sites, sites)) continue;
    const send = () => spreadAction(cluster, app, { action: 'sites', ...(sites && { sites }) });
    const { late } = await observerOf(cluster)
      .inSteps(halfway, send)
      .catch((error: Error) => {
        if (all.length > 1) error.message = `site ${sites?.here}: ${error.message}\n${halfway}`;
        throw error;
      });
    const next = siteOfJobs(sites);
    if (next !== undefined && view.jobs.some(({ site }) => site === undefined))
      report.note(`The jobs move from ${sites?.here} to ${next}, even if this deployment fails.`);
    if (late.length > 0) report.warn(`The new list of sites is not applied yet on ${late.join(', ')}.`);
  }
}

async function deployAlone({ session: { sites, report }, run }: Checked): Promise<number> {
  if (sites !== undefined)
    report.note(`This deploys only the site ${sites.here}, not ${otherSites(sites).join(' and ')}.`);
  return run();
}

function remedy([first, ...others]: readonly Checked[], done: readonly string[]): readonly string[] {
  if (done.length > 0)
    return [
      `The project as it is now serves from ${done.join(' and ')}. Deploy again when the cause is gone, or undo a new release there with "stellwerk rollback --to SITE".`,
    ];
  const hadJobs = others.some(({ view }) => view !== null && view.jobs.length > 0);
  const lacksJobs = hadJobs && (first?.view?.jobs.length ?? 0) === 0;
  return lacksJobs ? [`No site runs the jobs until a release with them serves in ${first?.session.sites?.here}.`] : [];
}
