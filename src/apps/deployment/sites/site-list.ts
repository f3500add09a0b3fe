// Connects to the sites of a project, and changes them one after the other.

import { call } from '../../../client/call.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { AgentUnreachable, exits, PartlyDone, UsageError } from '../../../client/exits.ts';
import { observerOf } from '../../../client/observer.ts';
import { patient } from '../../../client/patient.ts';
import { type AppSites, otherSites, siteOfJobs, toEach } from '../../model/app-sites.ts';
import type { Connect, Connections } from '../session.ts';

export interface Site {
  /** Undefined: the project has no sites, or --to names a cluster that is none of them. */
  readonly sites: AppSites | undefined;
  readonly connect: Connect;
}

async function siteNameOf(cluster: Cluster): Promise<string | null> {
  return (await call(patient(cluster), 'GET /v1/datacenters')).self;
}

/** Commands without --to reach the first site. */
export function adviceNote(sites: AppSites | undefined): string {
  return siteOfJobs(sites) === undefined ? '' : ` Add --to ${sites?.here} to the commands that are advised above.`;
}

/** `names` is the key `sites`. All sites must answer, so that a command does not stop halfway for a known reason. */
export async function openSites(connections: Connections, names: readonly string[] | null): Promise<readonly Site[]> {
  const { connect, clusterAt, options, report } = connections;
  const plain = [{ sites: undefined, connect }];
  if (names === null) return plain;
  if (options.to !== undefined) {
    const here = await siteNameOf(await clusterAt(options.to));
    if (here !== null && names.includes(here)) return [siteAt(connections, options.to, { names, here })];
    report.warn(
      `${options.to} is none of the sites ${names.join(', ')}, so the app there runs its own jobs and prepare.`,
    );
    return plain;
  }
  if (!options.wait) throw new UsageError('--no-wait cannot stop at the failure of a site; name one site with --to');
  for (const name of names) {
    const here = await clusterAt(name)
      .then(siteNameOf)
      .catch((error: Error) => {
        const others = otherSites({ names, here: name });
        error.message = `site ${name}: ${error.message}\nNothing was changed.`;
        const first =
          name === names[0]
            ? ' If it is lost, first move it down in sites, so that prepare and the jobs run elsewhere.'
            : '';
        if (error instanceof AgentUnreachable) error.message += ` To go on without it, add ${toEach(others)}.${first}`;
        throw error;
      });
    if (here !== name) throw new Error(misnamedText(name, here));
  }
  return names.map((here) => siteAt(connections, here, { names, here }));
}

function misnamedText(name: string, here: string | null): string {
  return here === null
    ? `the cluster ${name} is no site yet. Link the clusters with "stellwerk sites name" and "stellwerk sites join".`
    : `the cluster that this computer knows as ${name} is the site ${here}. Correct sites, or run:  stellwerk clusters add ${name} HOST…`;
}

function siteAt({ connectAt }: Connections, to: string, sites: AppSites): Site {
  return { sites, connect: async (app) => ({ ...(await connectAt(to)(app)), sites }) };
}

export interface Turn {
  readonly cluster: Cluster;
  readonly sites?: AppSites | undefined;
  /** Returns the exit code. */
  run(): Promise<number>;
}

/**
 * Stops at the first site that fails. `remedy` says how to bring the sites together again; it gets those that have the
 * change, and the others.
 */
export async function inTurn(
  { report }: Pick<Connections, 'report'>,
  turns: readonly Turn[],
  remedy: (done: readonly string[], rest: readonly string[]) => readonly string[],
): Promise<number> {
  const all = turns.map(({ sites }) => sites?.here ?? '');
  for (const [index, { sites, cluster, run }] of turns.entries()) {
    const site = all[index];
    const [done, rest, untouched] = [all.slice(0, index), all.slice(index), all.slice(index + 1)];
    const lines = (): readonly string[] => [
      `Stopped at the site ${site}.${adviceNote(sites)}`,
      ...(untouched.length === 0 ? [] : [`Not begun: ${untouched.join(', ')}.`]),
      ...remedy(done, rest),
    ];
    report.print({ kind: 'site', site }, [`Site ${site}`]);
    const interrupted = `The site ${site} completes what it has accepted, but no further site begins. Repeat the command.`;
    const code = await observerOf(cluster)
      .inSteps(interrupted, run)
      .catch((error: Error) => {
        error.message = [error.message, ...lines()].join('\n');
        throw index === 0 ? error : new PartlyDone(error.message);
      });
    if (code === exits.fine) continue;
    report.print({ kind: 'sites', done, failed: site, untouched }, lines());
    return index === 0 ? code : exits.partly;
  }
  report.print({ kind: 'sites', done: all, failed: null, untouched: [] }, [`Done in ${all.join(' and ')}.`]);
  return exits.fine;
}
