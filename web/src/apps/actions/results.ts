// What the dialog of an action says about an app.

import type { AppView, InstanceView, JobRunView, ProcessView, UpdateView } from '../../../../src/apps/model/api.ts';
import { otherSites } from '../../../../src/apps/model/app-sites.ts';
import { runName } from '../../../../src/apps/model/job-view.ts';
import { sandboxOf } from '../../../../src/apps/model/names.ts';
import { readyText, reasonsText } from '../../../../src/apps/model/process-text.ts';
import { isProgramEnd } from '../../../../src/base/codes.ts';
import type { Result } from '../../actions/action.ts';
import { containerLogHref } from '../../container-log/address.ts';

/** An instance that crashes before its first check stays `starting`. */
export function isTroubled({ state, detail }: InstanceView): boolean {
  return state === 'failing' || state === 'lost' || (state === 'starting' && detail !== null);
}

export function processLines(process: ProcessView): readonly string[] {
  const { name, instances, unplaced } = process;
  return [
    `${name}: ${readyText(process).replace(/^\d+ of \d+/, '$& ready')}`,
    ...instances.flatMap((each) =>
      isTroubled(each) ? `${each.name} on ${each.host}: ${each.detail ?? each.state}` : [],
    ),
    ...(unplaced === null ? [] : [`No host can take ${name}. ${reasonsText(unplaced)}`]),
  ];
}

/** A program may end a few times while its database starts. */
const crashingMs = 30_000;

/** Returns a function that gives up on an instance which keeps ending. */
export function crashWatch(): (instances: readonly InstanceView[], nowMs: number) => Result | null {
  const firstEnds = new Map<string, number>();
  return (instances, nowMs) => {
    for (const { name, container, host, cause } of instances) {
      if (!isProgramEnd(cause)) continue;
      const firstMs = firstEnds.get(container) ?? nowMs;
      firstEnds.set(container, firstMs);
      if (nowMs - firstMs >= crashingMs)
        return {
          outcome: 'open',
          text: `${name} keeps failing. The cluster keeps starting it.`,
          link: { text: 'Show its output', href: containerLogHref(container, host) },
        };
    }
    return null;
  };
}

/** Null: the update is under way. */
export function updateResult(
  app: AppView,
  { release, outcome, failure, successor, stranded }: UpdateView,
): Result | null {
  if (outcome === 'running') return null;
  if (outcome === 'superseded') {
    const cause = successor === null ? 'was cancelled' : `was superseded by r${successor.release} of ${successor.by}`;
    return { outcome: 'open', text: `The update to r${release} ${cause}.` };
  }
  if (outcome === 'done' && stranded) return { outcome: 'open', text: `r${release} serves.`, notes: [stranded] };
  if (outcome === 'done')
    return app.processes.some(({ ready, wanted }) => ready < wanted)
      ? { outcome: 'open', text: `r${release} is deployed, but some instances are not ready.` }
      : { outcome, text: `r${release} serves.` };
  const { text, container, host } = failure ?? {};
  return {
    outcome,
    text: `r${release} has failed. ${app.release === null ? 'No release serves' : `${app.name} stays on r${app.release}`}.`,
    notes: [text ?? [], stranded ?? []].flat(),
    ...(container && host && { link: { text: 'Show its output', href: containerLogHref(container, host) } }),
  };
}

export function siteWarnings({ sites }: AppView): readonly string[] {
  return sites ? [`This concerns only the site ${sites.here}, and not ${otherSites(sites).join(' or ')}.`] : [];
}

/** Null: the run has never had a host. */
export function runLogHref(app: string, run: JobRunView): string | null {
  return run.host === undefined ? null : containerLogHref(`${sandboxOf(app)}/${runName(run)}`, run.host);
}
