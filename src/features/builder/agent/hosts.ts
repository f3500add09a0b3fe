// Finds out which hosts can build.

import type { Starter } from '../../../agent/operations/state.ts';
import { json, RequestFailure } from '../../../http/route.ts';
import type { BuilderHost, BuilderRefusalCode, BuilderSettings } from '../api.ts';
import { hostCall } from '../peers/messages.ts';
import type { TaskService } from '../task.ts';
import type { HostCalls } from './calls.ts';
import { type Candidate, ranked, settingsObstacle } from './placement.ts';

export interface HostOptions {
  readonly calls: Pick<HostCalls, 'onHost'>;
  readonly service: Pick<TaskService, 'lack'>;
  settings(): BuilderSettings;
  /** The hosts that are set up for apps. */
  candidates(): readonly Candidate[];
  /** What this host lacks apart from the service. */
  ownLack(): string | null;
  builds(): number;
}

export interface BuilderHosts {
  all(): Promise<readonly BuilderHost[]>;
  hostFor(app: string, needsGit: boolean): Promise<string>;
  /** Throws a RequestFailure if the builder is off. */
  requireEnabled(): void;
}

/** The question tells nothing that needs a right. */
export const anybody: Starter = { principal: 'cluster', grant: { role: 'view', schedulerRoles: null } };
const askMs = 3_000;

export function builderHosts({ calls, service, settings, candidates, ownLack, builds }: HostOptions): BuilderHosts {
  const ask = calls.onHost(
    hostCall,
    async (needsGit) =>
      json({
        obstacle: ownLack() ?? service.lack('deploy', settings()) ?? (needsGit ? service.lack('git') : null),
        builds: builds(),
      }),
    askMs,
  );

  async function stateOf(candidate: Candidate, needsGit: boolean): Promise<BuilderHost> {
    const { host } = candidate;
    const { json: told } = await ask(host, needsGit, anybody);
    const [lack, builds] = 'error' in told ? [told.reason ?? 'it does not answer', 0] : [told.obstacle, told.builds];
    return { host, obstacle: settingsObstacle(settings(), candidate) ?? lack, builds };
  }

  function requireEnabled(): void {
    if (!settings().isEnabled)
      refuse(
        'builder-off',
        'the builder of this cluster is off. An administrator enables it:  stellwerk builder enable',
      );
  }

  return {
    requireEnabled,
    all: () => Promise.all(candidates().map((each) => stateOf(each, false))),
    async hostFor(app, needsGit) {
      requireEnabled();
      const reasons: string[] = [];
      for (const candidate of ranked(app, candidates())) {
        const obstacle = settingsObstacle(settings(), candidate) ?? (await stateOf(candidate, needsGit)).obstacle;
        if (obstacle === null) return candidate.host;
        reasons.push(`\n  ${candidate.host}: ${obstacle}`);
      }
      return refuse(
        'no-builder',
        `no host can build${reasons.length > 0 ? ':' : ', because none is set up for apps'}${reasons.sort().join('')}`,
      );
    },
  };
}

function refuse(code: BuilderRefusalCode, error: string): never {
  throw new RequestFailure(409, error, { code });
}
