import { useEffect, useState } from 'preact/hooks';
import type { BuildSummary, BuildsView } from '../../../src/features/builder/api.ts';
import { usePoll } from '../cantal/poll.ts';
import { useServes } from '../client/served.ts';
import { useVisible } from '../common/use-visible.ts';
import { isActive } from './state.ts';

/** The agent asks all hosts for each request. */
const everyMs = { idle: 30_000, active: 3_000 } as const;

export interface Builds extends BuildsView {
  readonly isLoaded: boolean;
  /** False for an agent that only monitors. */
  readonly isServed: boolean;
  readonly problem: string | null;
}

const none: readonly BuildSummary[] = [];

/** The builds of an app and its stages, or of all apps. A hidden tab does not ask. */
export function useBuilds(app: string | null): Builds {
  const [isListed, isVisible] = [useServes('GET /v1/builds'), useVisible()];
  const [pace, setPace] = useState<keyof typeof everyMs>('idle');
  const name = isListed && isVisible ? 'GET /v1/builds' : null;
  const { value, problem, missing } = usePoll(name, everyMs[pace], { query: { app: app ?? undefined } });
  const { builds = none, silent = [] } = value ?? {};
  useEffect(() => setPace(builds.some(isActive) ? 'active' : 'idle'), [builds]);
  return { builds, silent, problem, isLoaded: value !== null, isServed: isListed !== false && !missing };
}
