// Runs the steps of a soak against three hosts, and records what the clients and `stellwerk status` see.

import { setTimeout as sleep } from 'node:timers/promises';
import type { EventsAnswer } from '../../../src/agent/events/api.ts';
import { followAdvice } from './advice.ts';
import { query, startClient } from './client.ts';
import { isFault, type Step } from './draw.ts';
import { takesHost } from './faults.ts';
import { apps, databaseApps, type Performed, pairedApp, type Rule, seconds, sleepingApp } from './history.ts';
import { earlierFindings, outageGapMs } from './judge.ts';
import { watchLives } from './lives.ts';
import type { Operator } from './operator.ts';
import { expectPaired } from './sites/pair.ts';
import { volume } from './stack.ts';
import { type Advised, advisedIn, reasonsIn } from './status.ts';
import { actions, perform } from './steps.ts';
import { checkCopies, copied } from './volumes/copies.ts';

export interface SoakOptions {
  readonly steps: Iterator<Step, never>;
  /** Asked before each step, with the number of completed ones and the time since the first began. */
  readonly isOver: (count: number, elapsedMs: number) => boolean;
  readonly say: (line: string) => void;
}

const statusPauseMs = 2_000;
/** The job runs each minute, and waits for a leader. */
const jobLateMs = 150_000;

/** These problems wait for a decision of the operator by design. */
function isDecision({ problem, purpose }: Advised): boolean {
  return purpose === 'mend' && /file-damaged|diverged|snapshot-damaged|pool-errors/.test(problem.kind);
}

/** Throws what is still wrong. No reason may be left when the next step begins, because it would excuse every outage. */
async function expectHealthy(operator: Operator, sinceMs: number): Promise<true> {
  for (const app of [...apps, 'ready'] as const)
    for (const { label } of operator.hosts) {
      const last = operator.history.requests.findLast((each) => each.app === app && each.router === label);
      if (last?.failure) throw new Error(`${app} fails through ${label}: ${last.failure}`);
      if (app !== sleepingApp && (last?.sentAtMs ?? 0) < sinceMs)
        throw new Error(`${label} has not answered for ${app}`);
    }
  const status = await operator.status();
  if (advisedIn(status).some(isDecision)) await followAdvice(operator, isDecision);
  const reasons = new Set(apps.flatMap((app) => reasonsIn(status, app, volume)));
  for (const app of apps) {
    const view = status.apps.find(({ name }) => name === app);
    const isCalm = view?.processes.every(({ instances }) => instances.every(({ state }) => state === 'ready'));
    if (!view?.settled || !isCalm) reasons.add(`${app} has not settled`);
    for (const { name, last } of view?.jobs ?? [])
      if (Date.now() - (last?.start ?? view?.since ?? 0) > jobLateMs)
        reasons.add(`the job ${app}/${name} does not run`);
  }
  if (reasons.size > 0) throw new Error([...reasons].join('\n'));
  if (operator.remote !== null) await expectPaired(operator, status, sinceMs);
  return true;
}

async function readAll(operator: Operator): Promise<void> {
  for (const app of operator.remote === null ? databaseApps : ([...databaseApps, pairedApp] as const)) {
    const atMs = operator.nowMs();
    const rows = await operator.until(`the rows of ${app}`, () => query(operator.nextHost(), app, 'all'), 20_000);
    operator.history.reads.push({ app, atMs, ids: rows.map(Number) });
  }
}

async function readReplacements(operator: Operator): Promise<void> {
  const output = await operator.nextHost().must('stellwerk events --since 7d --limit 5000 --json 2> /dev/null');
  for (const { app, at, text } of (JSON.parse(output) as EventsAnswer).events) {
    const host = / on (web\d)\S* is replaced: .* siblings/.exec(text)?.[1];
    if (app !== null && host !== undefined)
      operator.history.replacements.push({ app, host, atMs: at - operator.startMs });
  }
}

/** Asks `status` while requests fail. Returns a function that stops it. */
function watchStatus(operator: Operator): () => Promise<void> {
  let isStopped = false;
  const loop = (async () => {
    for (; !isStopped; await sleep(statusPauseMs)) {
      const failed = operator.history.requests.findLast(({ app, failure }) => app !== 'ready' && failure !== null);
      if (failed === undefined || operator.nowMs() - failed.atMs > outageGapMs(sleepingApp)) continue;
      await operator.status().catch((error: Error) => operator.note({ status: null, error: error.message }));
    }
  })();
  return () => {
    isStopped = true;
    return loop;
  };
}

/** Returns the number of the copies that it has checked. The rest is in the history of the operator. */
export async function runSoak(operator: Operator, { steps, isOver, say }: SoakOptions): Promise<number> {
  const { history } = operator;
  const stops = [startClient(operator), watchLives(operator), watchStatus(operator)];
  const checked = new Set<string>();

  /** Returns null after a failure, which goes into the history. */
  function attempt<T>(rule: Rule, work: () => Promise<T>): Promise<T | null> {
    return work().catch((error: Error) => {
      history.failures.push({ rule, atMs: operator.nowMs(), text: error.message });
      operator.note({ failure: error.stack });
      return null;
    });
  }

  async function recover(): Promise<boolean> {
    const sinceMs = operator.nowMs();
    const heal = () =>
      operator.until('the recovery after all was mended', () => expectHealthy(operator, sinceMs), 150_000);
    if ((await attempt('status', heal)) === null) return false;
    const healedMs = Date.now();
    await attempt('step', async () => {
      await readAll(operator);
      for (const app of databaseApps) {
        await copied(operator, app, healedMs - 10_000);
        for (const host of operator.hosts) await checkCopies(operator, host, app, checked);
      }
    });
    return true;
  }

  async function take(step: Step): Promise<boolean> {
    const { kind, fault, pick } = step;
    const host = await operator.hostOf(step.target, pick);
    const wanted = fault === null ? host : await operator.hostOf(step.faultTarget, 1 - pick);
    const isTaken = isFault(kind) && wanted === host && takesHost.some((each) => each === kind || each === fault);
    const second = isTaken ? operator.other(host, pick) : wanted;
    const parts = [
      isFault(kind) ? `${kind} on ${host.label}` : kind,
      ...(fault === null ? [] : [`${fault} on ${second.label}`]),
    ];
    const title = `step ${history.steps.length + 1}: ${parts.join(' + ')}`;
    const { mayStop = [], mayFail = [] } = isFault(kind) ? {} : actions[kind];
    const performed: Performed = { title, mayStop, mayFail, fromMs: operator.nowMs(), toMs: Infinity };
    const [before, followed] = [history.requests.length, history.followed.length];
    history.steps.push(performed);
    operator.note({ title, step });
    const result = await attempt('step', () => perform(operator, step, host, second));
    const isHealed = await recover();
    operator.isLossless = false;
    performed.toMs = operator.nowMs();
    const requests = history.requests.slice(before).filter(({ app }) => app !== 'ready');
    const details = [
      seconds(performed.toMs - performed.fromMs),
      `${requests.filter(({ failure }) => failure !== null).length} of ${requests.length} requests failed`,
      ...(history.followed.length > followed ? [`${history.followed.length - followed} advised commands`] : []),
      ...(typeof result === 'string' ? [result] : []),
      ...history.failures.flatMap(({ atMs, text }) =>
        atMs < performed.fromMs ? [] : `FAILED: ${text.split('\n')[0]}`,
      ),
    ];
    say(`${seconds(performed.fromMs).padStart(9)}  ${title.padEnd(48)} ${details.join(', ')}`);
    // A long run shows its findings early, so that their causes can be examined on the running hosts.
    for (const { rule, atMs, text } of earlierFindings(history, operator.patience))
      if (atMs >= (history.steps.at(-2)?.fromMs ?? 0))
        say(`${seconds(atMs).padStart(9)}  suspected [${rule}] ${text.split('\n')[0]}`);
    return isHealed;
  }

  let isSound: boolean | null = await recover();
  const fromMs = operator.nowMs();
  while (isSound && !isOver(history.steps.length, operator.nowMs() - fromMs))
    isSound = await attempt('step', () => take(steps.next().value));
  await Promise.all(stops.map((stop) => stop()));
  // Without this read, the judge reports the last writes as not read back.
  await sleep(2);
  await readAll(operator).catch((error: Error) => operator.note({ unreadable: error.message }));
  await attempt('step', () => readReplacements(operator));
  return checked.size;
}
