// Hands a deployment over to the cluster's builder.

import { UsageError } from '../../../client/exits.ts';
import { toEach } from '../../model/app-sites.ts';
import type { ProjectSource } from '../../project/deploy-request.ts';
import { BuildElsewhere } from '../../project/sources/local-build.ts';
import type { OpenedProject } from '../read/open-project.ts';
import type { Connections } from '../session.ts';

export interface RemoteWish {
  /** The working folder. */
  readonly from: string;
  readonly named: string | undefined;
  readonly source: ProjectSource;
  /** Why this computer does not build. Null: the user has chosen the cluster. */
  readonly reason: string | null;
}

/** Lets the builder of the cluster deploy a project. Returns the exit code. */
export type DeployInCluster = (opened: OpenedProject, wish: RemoteWish) => Promise<number>;

/**
 * Runs `here`, which announces each project before it builds. The cluster takes over if the user has chosen it, or if a
 * build finds that this computer cannot do it. Nothing has been sent by then.
 */
export async function orInCluster(
  { folder: from, options }: Connections,
  named: string | undefined,
  source: ProjectSource,
  deployInCluster: DeployInCluster | undefined,
  here: (buildHere: (opened: OpenedProject) => Promise<void>) => Promise<number>,
): Promise<number> {
  const projects: OpenedProject[] = [];
  try {
    return await here(async (opened) => {
      await source.verify?.(opened.project, opened.base);
      projects.push(opened);
      if (source.builder === 'cluster') throw new BuildElsewhere(null);
    });
  } catch (error) {
    const [opened] = projects;
    if (!(error instanceof BuildElsewhere) || opened === undefined || deployInCluster === undefined) throw error;
    const { sites } = opened.session;
    if (sites !== undefined && sites.names.length > 1 && options.to === undefined)
      throw new UsageError(
        `${error.reason === null ? '' : `${error.reason}, and `}the builder of a cluster deploys only its own site. Deploy the sites one by one, with ${toEach(sites.names)}, or add: --builder docker`,
      );
    return deployInCluster(opened, { from, named, source, reason: error.reason });
  }
}
