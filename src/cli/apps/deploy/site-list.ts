// Connects to the sites of a project, and changes them one after the other.
import type { AppSites } from '../../../apps/model/app-sites.ts';
import { accepted } from '../../../client/agent.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { AgentUnreachable, exits, PartlyDone, UsageError } from '../../../client/exits.ts';
import { type DatacentersView, datacentersPath } from '../../../datacenters/api.ts';
import { patiently } from '../requests.ts';
import type { Connect, Connections } from './session.ts';

export interface Site {
  /** Undefined: the project has no sites, or --to names a cluster that is none of them. */
  readonly sites: AppSites | undefined;
  readonly connect: Connect;
}

async function siteNameOf(cluster: Cluster): Promise<string | null> {
  return (accepted(await patiently(() => cluster.get(datacentersPath))) as DatacentersView).self;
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
        const others = names.filter((each) => each !== name).map((each) => `--to ${each}`);
        error.message = `site ${name}: ${error.message}\nNothing was changed.`;
        if (error instanceof AgentUnreachable) error.message += ` To go on without it, add ${others.join(', then ')}.`;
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

function siteAt({ clusterAt, options, report }: Connections, to: string, sites: AppSites): Site {
  return { sites, connect: async (app) => ({ app, cluster: await clusterAt(to), report, options, sites }) };
}

export interface Turn {
  readonly site: string;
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
  const all = turns.map(({ site }) => site);
  for (const [index, { site, run }] of turns.entries()) {
    const [done, rest, untouched] = [all.slice(0, index), all.slice(index), all.slice(index + 1)];
    const lines = (): readonly string[] => [
      `Stopped at the site ${site}.${index === 0 ? '' : ` Add --to ${site} to the commands that are advised above.`}`,
      ...(untouched.length === 0 ? [] : [`Not begun: ${untouched.join(', ')}.`]),
      ...remedy(done, rest),
    ];
    report.print({ kind: 'site', site }, [`Site ${site}`]);
    const code = await run().catch((error: Error) => {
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
