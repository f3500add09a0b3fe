import type { AppView, InstanceView, ProcessUsage, ReleaseView } from '../../../src/apps/model/api.ts';
import { isAppAsleep } from '../../../src/apps/model/sleep-view.ts';
import { isNotable } from '../../../src/apps/model/standby-view.ts';
import { formatNumber, formatPercent } from '../cantal/units.ts';
import type { Problem } from '../client/api.ts';
import { problemLabel, toneOf } from '../cluster/problem-text.ts';
import { formatMs } from '../common/format.ts';
import type { Verdict } from './verdict.ts';

interface State {
  readonly tone: Verdict['tone'];
  readonly text: string;
}

/** The most important fact about an app. Ready instances do not make it healthy while it has a problem. */
export function stateOf(app: AppView, problems: readonly Problem[] = []): State {
  const scheduled = scheduledState(app);
  if (scheduled.tone !== 'good' || problems.length === 0) return scheduled;
  return { tone: toneOf(problems), text: problemLabel(problems, app.name) };
}

function scheduledState(app: AppView): State {
  const [update] = app.updates;
  if (app.removing) return { tone: 'idle', text: 'being removed' };
  if (update?.outcome === 'running')
    return { tone: 'warn', text: `${update.failure === null ? 'deploying' : 'taking back'} r${update.release}` };
  if (app.standby?.runsNowhere) return { tone: 'bad', text: 'runs in no site' };
  if (app.standby?.role === 'standby' && !app.standby.isHeard)
    return { tone: 'warn', text: `standby, no report from ${app.standby.site}` };
  if (app.standby?.role === 'standby') return { tone: isNotable(app.standby) ? 'warn' : 'idle', text: 'standby' };
  if (app.standby?.switching) return { tone: 'warn', text: `switching to ${app.standby.site}` };
  if (app.release === null) return { tone: 'bad', text: 'not deployed' };
  if (app.stopped) return { tone: 'idle', text: 'stopped' };
  if (app.starting) return { tone: 'warn', text: 'starting' };
  if (app.paused !== null) return { tone: 'warn', text: 'paused' };
  const short = app.processes.filter(({ ready, wanted }) => ready < wanted);
  const down = short.find(({ ready }) => ready === 0);
  if (down !== undefined) return { tone: 'bad', text: `${down.name} is down` };
  if (short.length > 0) return { tone: 'warn', text: 'instances are missing' };
  if (!app.settled) return { tone: 'warn', text: 'changing' };
  if (isAppAsleep(app)) return { tone: 'good', text: 'asleep' };
  const lasting = app.processes.filter(({ once }) => once === undefined);
  const isStopped = lasting.length > 0 && lasting.every(({ wanted }) => wanted === 0);
  return isStopped ? { tone: 'idle', text: 'scaled to 0' } : { tone: 'good', text: 'running' };
}

/** "web1 ×2, web2" */
export function hostsOf(instances: readonly InstanceView[]): string {
  const hosts = instances.filter(({ state }) => state === 'ready').map(({ host }) => host);
  return [...new Set(hosts)]
    .sort()
    .map((host) => {
      const count = hosts.filter((each) => each === host).length;
      return count === 1 ? host : `${host} ×${count}`;
    })
    .join(', ');
}

/** Describes the newest interval. Empty for a process that the router does not serve. */
export function trafficOf(usage: ProcessUsage | undefined): string {
  const requests = usage?.requestsPerSecond.at(-1) ?? null;
  if (usage === undefined || requests === null) return '';
  if (requests === 0) return 'no requests';
  const errors = usage.errorsPerSecond.at(-1) ?? null;
  const share = formatPercent(errors === null ? null : (100 * errors) / requests);
  return `${formatNumber(requests)} requests/s, ${share} errors, ${formatMs(usage.meanMs.at(-1) ?? null)}`;
}

/** A rollback is not watched, so it is offered only for releases that have served. It also cancels an update. */
export function canRollBackTo({ number, state }: ReleaseView, app: AppView): boolean {
  if (state === 'serving') return app.releases.some((other) => other.state === 'deploying');
  return state === 'served' && number < (app.release ?? 0);
}
