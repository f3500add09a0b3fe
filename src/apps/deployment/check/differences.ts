// Checks for differences from the serving release that the user may not intend.

import { stageOf } from '../../model/stages.ts';
import { lostVariables } from '../../project/compose/doubts.ts';
import { routeText } from '../../project/manifest/values.ts';
import { movedTags } from '../../project/sources/tags.ts';
import { adviceInStage } from '../../project/stages/names.ts';
import type { Candidate } from '../candidate.ts';
import { standbyDoubts } from '../standby.ts';
import type { Finding, Findings } from './finding.ts';
import { findings } from './finding.ts';

/** Whoever names an earlier release has asked for its differences. */
function severityFor({ kind }: Candidate): Finding['severity'] {
  return kind === 'kept' || kind === 'rollback' ? 'warning' : 'doubt';
}

export function changedTags(candidate: Candidate): Findings {
  const { release, old, build } = candidate;
  return movedTags(release, old ?? undefined).flatMap(({ process, text }) => {
    // Whoever names an earlier release asks for its code, but not for an earlier version of its database.
    const isCode = release.routes.some((route) => route.process === process);
    if (!build) return findings(isCode ? severityFor(candidate) : 'doubt', 'tag-moved', text);
    const { project, pull } = build.context;
    if (pull || project.manifest.processes.find(({ name }) => name === process)?.keys.pull)
      return findings('note', 'tag-moved', text);
    const key = project.compose ? 'pull_policy' : 'pull';
    const advice = `To keep the image that serves, stop now and give ${process} "${key}: missing". If this is intended, give it "${key}: always".`;
    return findings('doubt', 'tag-moved', `${text} ${advice}`);
  });
}

export function lostAddresses(candidate: Candidate): Findings {
  const { release, old } = candidate;
  const lost = old?.routes.map(routeText).filter((address) => !release.routes.map(routeText).includes(address)) ?? [];
  if (lost.length === 0) return [];
  return findings(severityFor(candidate), 'address-lost', `${release.app} loses the address ${lost.join(', ')}.`);
}

/** The release may have been built from other Compose files or variables. */
export function otherComposeInput({ session: { app }, release, old, build }: Candidate): Findings {
  if (build) {
    const texts = build.compose
      ?.doubts(release, old ?? undefined)
      .map((text) => adviceInStage(text, stageOf(app)?.stage));
    return findings('doubt', 'compose-input', texts);
  }
  const [before, now] = [old, release].map((each) => each?.sourceFiles?.join(' and '));
  const ofFiles =
    before && now && before !== now ? [`${app} was deployed from ${before}, and the stage from ${now}.`] : [];
  return findings('doubt', 'compose-input', [...lostVariables(release, old ?? undefined), ...ofFiles]);
}

export function droppedStandby({ session, view, wishes = {} }: Candidate): Findings {
  return findings('doubt', 'standby-dropped', standbyDoubts(session.app, wishes, view), { isBeyondRelease: true });
}
