// Chooses the host that builds for an app.

import { stageOf } from '../../../apps/model/stages.ts';
import { hashText } from '../../../base/canonical-json.ts';
import type { BuilderSettings } from '../api.ts';

export interface Candidate {
  readonly host: string;
  readonly architecture: string | undefined;
  readonly isDrained: boolean;
}

/** What the settings have against a host. */
export function settingsObstacle({ hosts, excluded }: BuilderSettings, { host, isDrained }: Candidate): string | null {
  if (excluded.includes(host)) return 'it is excluded';
  if (hosts.length > 0 && !hosts.includes(host)) return 'it is not among the chosen hosts';
  return isDrained && !hosts.includes(host) ? 'it is drained' : null;
}

/**
 * The preferred host comes first. An app keeps its host, and so its cache, when other hosts join or leave. The most
 * common architecture comes first, because an image runs only on hosts like its builder.
 */
export function ranked(app: string, candidates: readonly Candidate[]): readonly Candidate[] {
  const owner = stageOf(app)?.app ?? app;
  const alike = ({ architecture }: Candidate): number =>
    candidates.filter((each) => each.architecture === architecture).length;
  const lot = ({ host }: Candidate): string => hashText(`${owner} ${host}`);
  return candidates.toSorted((a, b) => alike(b) - alike(a) || (lot(a) < lot(b) ? -1 : 1));
}
