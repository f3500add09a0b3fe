import { formatDuration } from '../../../base/durations.ts';
import { ask, callOrNull } from '../../../client/call.ts';
import { clockOf } from '../../../client/clock.ts';
import { AgentUnreachable, exits } from '../../../client/exits.ts';
import { observerOf } from '../../../client/observer.ts';
import { patient } from '../../../client/patient.ts';
import type { AppAction, UpdateView } from '../../model/api.ts';
import { type Expected, updateIn } from '../../model/progress.ts';
import { requireConsent } from '../check/decide.ts';
import { keptComparison } from '../cluster/kept-release.ts';
import type { Actor } from '../cluster/requests.ts';
import { ActionRefused, type ActionResult, appView, sendAction } from '../cluster/requests.ts';
import type { Report } from '../report.ts';
import { KillWatch } from './kill-watch.ts';
import { UpdatePrinter, type WarningsFor } from './update-printer.ts';

export interface RollOut {
  readonly client: Actor;
  readonly app: string;
  readonly action: Extract<AppAction, { readonly action: 'deploy' | 'rollback' | 'switch' }>;
  readonly report: Report;
  readonly wait: boolean;
  /** The longest time that the release's own settings allow for a step. */
  readonly stepMs?: number;
  readonly warningsFor?: WarningsFor | undefined;
}

type Following = Omit<RollOut, 'action' | 'wait'> & { readonly codeOf?: number | undefined };

/** For an agent that does not wait for a change. */
const pollMs = 25;
/** Without news for this long, the command checks that there is a leader. */
const doubtMs = 5_000;
/** More than the scheduler allows for `prepare` by default. */
const stalledMs = 12 * 60_000;
const maxAttempts = 5;

/** Starts an update, prints its steps and its result, and returns the exit code. */
export async function rollOut(wish: RollOut): Promise<number> {
  const { app, report } = wish;
  const { sayOnInterrupt } = observerOf(wish.client);
  let { action } = wish;
  for (let attempts = 0; attempts < maxAttempts; attempts++) {
    const { revision, release, update, note, codeOf, unused = [] } = await sendConfirmed({ ...wish, action });
    for (const text of unused) report.warn(text);
    if (release === undefined || update === undefined) throw new Error(note ?? 'the scheduler has started no update');
    sayOnInterrupt(
      `The update to r${release} continues without this command. Follow it:  stellwerk status ${app} --watch`,
    );
    report.print({ kind: 'accepted', app, release, note: note ?? null }, note === undefined ? [] : [note]);
    if (!wish.wait) {
      await printChanges(wish, await awaitUpdate(wish, { revision, release, update, id: null }));
      report.print({ kind: 'result', app, release, outcome: 'running' }, [
        `r${release} is being deployed. Follow it:  stellwerk status ${app} --watch`,
      ]);
      return exits.fine;
    }
    const id = action.action !== 'rollback' && typeof action.release === 'string' ? action.release : null;
    const code = await follow({ ...wish, codeOf }, { revision, release, update, id }).catch((error: Error) => {
      if (!(error instanceof AgentUnreachable)) throw error;
      throw new AgentUnreachable(
        `${error.message}\nThe result of r${release} is unknown. See:  stellwerk status ${app}`,
      );
    });
    if (code !== null) {
      sayOnInterrupt(null);
      return code;
    }
    report.warn(`The leader has changed and does not know of r${release}. The request is repeated.`);
    // A second rollback without a target could go back two releases.
    if (action.action === 'rollback') action = { ...action, to: action.to ?? codeOf ?? release, careful: false };
  }
  throw new AgentUnreachable(`the cluster has lost the request ${maxAttempts} times; see: stellwerk status`);
}

/** Asks if the scheduler refuses a careful rollback, and then repeats it. */
async function sendConfirmed({ client, app, action, report }: RollOut): Promise<ActionResult> {
  try {
    return await sendAction(client, app, action);
  } catch (error) {
    if (!(error instanceof ActionRefused) || error.unused === undefined || action.action !== 'rollback') throw error;
    for (const text of error.unused) report.warn(text);
    await requireConsent({ report, options: {} }, 'Roll back anyway?');
    return sendAction(client, app, { ...action, careful: false });
  }
}

/** A host that does not lead gets the update a moment after the answer of the leader. Null: it has not. */
async function awaitUpdate({ client, app }: RollOut, expected: Expected): Promise<UpdateView | null> {
  const viewAfter = (tag: string) =>
    callOrNull(client, 'GET /v1/apps/:app', { params: { app }, query: { unless: tag } });
  const first = await viewAfter('');
  const view = first?.tag !== undefined && first.revision < expected.revision ? await viewAfter(first.tag) : first;
  return view && updateIn(view, expected);
}

/** The cluster is already at work, so this does not delay the update. */
async function printChanges({ client, app, report }: Following, update: UpdateView | null): Promise<void> {
  if (update?.from === undefined || update.from === update.release) return;
  const { from, release } = update;
  const { changes } = (await keptComparison(client, app, from, release)) ?? {};
  if (changes !== undefined) report.print({ kind: 'changes', app, release, from, changes }, changeLines(changes));
}

/** Prints the steps and the result of an update, and returns the exit code. Null: the leader does not know it. */
export async function follow(wish: Following, expected: Expected): Promise<number | null> {
  const { client, app, report, stepMs = 0 } = wish;
  const clock = clockOf(client);
  let isKnown = false;
  const printer = new UpdatePrinter(client, app, report, wish.codeOf);
  const kills = new KillWatch();
  let last = { state: '', changedMs: clock.nowMs(), checkedMs: clock.nowMs(), isConfirmed: false };
  for (let tag = ''; ;) {
    const view = await appView(client, app, tag);
    const isNews = view?.tag !== undefined && view.tag !== tag;
    tag = view?.tag ?? '';
    kills.see(view);
    const update = view && updateIn(view, expected);
    const [state, nowMs] = [JSON.stringify(update), clock.nowMs()];
    if (state !== last.state) last = { state, changedMs: nowMs, checkedMs: nowMs, isConfirmed: false };
    if (view !== null && update !== null) {
      if (!isKnown) await printChanges(wish, update);
      isKnown = true;
      await printer.steps(view, update);
      if (update.outcome !== 'running') {
        for (const text of await kills.warnings(client)) report.warn(text);
        return printer.result(view, update, wish.warningsFor);
      }
    } else if (last.isConfirmed) return null;
    if (nowMs - last.changedMs > stalledMs + stepMs) {
      report.print({ kind: 'result', app, release: expected.release, outcome: 'running' }, [
        `r${expected.release} has made no progress for ${formatDuration(nowMs - last.changedMs)}. See:  stellwerk status ${app}`,
      ]);
      return exits.partly;
    }
    if (nowMs - last.checkedMs > doubtMs) {
      // After this answer, the node has the schedule of the current leader.
      await ask(patient(client), 'GET /v1/ready');
      last = { ...last, checkedMs: clock.nowMs(), isConfirmed: true };
    }
    if (!isNews) await clock.sleep(pollMs);
  }
}

function changeLines(changes: readonly string[]): readonly string[] {
  return changes.map((change, index) => `  ${(index === 0 ? 'change' : '').padEnd(8)}${change}`);
}
