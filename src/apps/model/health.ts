// The health of an app, for `stellwerk status` and the web UI.
import type { AppView, ProcessView } from './api.ts';
import { isTakenBack } from './progress.ts';
import { isAppAsleep } from './sleep-view.ts';
import { isNotable } from './standby-view.ts';

export interface State {
  /** `bad`: something is broken now. */
  readonly tone: 'good' | 'idle' | 'warn' | 'bad';
  readonly text: string;
}

export interface Health extends State {
  /** `status` exits with 1. Such an app is never `good`. */
  readonly isProblem: boolean;
  /** Set if it has enough ready instances, but may not work. Any reported problem says more than a `vague` text. */
  readonly doubt: 'vague' | 'refused-check' | null;
}

export function healthOf(app: AppView): Health {
  const [state, isProblem] = [scheduledState(app), hasProblem(app)];
  const doubt = state.tone === 'good' ? doubtAbout(app, isProblem) : null;
  return { ...state, isProblem, doubt: null, ...doubt };
}

/** Ready instances do not prove that visitors get an answer. A redirect is usual for an app with a login. */
function doubtAbout({ processes }: AppView, isProblem: boolean): Omit<Health, 'isProblem'> | null {
  for (const { name, checkAnswer, instances } of processes) {
    if (instances.some(({ state }) => state === 'failing'))
      return { tone: 'warn', text: `${name} is failing`, doubt: 'vague' };
    if (checkAnswer && checkAnswer.status >= 400)
      return { tone: 'warn', text: `${name} answers with ${checkAnswer.status}`, doubt: 'refused-check' };
  }
  return isProblem ? { tone: 'warn', text: 'needs attention', doubt: 'vague' } : null;
}

function hasProblem({ processes, settled, warnings, release, removing, standby }: AppView): boolean {
  if ((standby?.runsNowhere || standby?.isAhead) && !removing) return true;
  const lacks = ({ ready, wanted, unplaced, instances }: ProcessView): boolean =>
    unplaced !== null ||
    (ready < wanted && (settled || instances.some(({ state }) => ['failing', 'lost'].includes(state))));
  return !removing && (warnings.length > 0 || (settled && release === null) || processes.some(lacks));
}

function scheduledState(app: AppView): State {
  const [update] = app.updates;
  if (app.removing) return { tone: 'idle', text: 'being removed' };
  if (update?.outcome === 'running')
    return { tone: 'warn', text: `${isTakenBack(update) ? 'taking back' : 'deploying'} r${update.release}` };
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
