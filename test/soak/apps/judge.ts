// Decides from what a soak has observed whether the promises were kept.
import {
  type App,
  apps,
  databaseApps,
  type Fault,
  type Finding,
  type History,
  type Life,
  leasedApp,
  lengthOf,
  overlaps,
  type Period,
  pairedApp,
  type Request,
  seconds,
  sleepingApp,
  type WrittenApp,
} from './history.ts';
import { mustBeUnready, mustSucceed, pathFaults, silencing } from './reach.ts';

/** Doors avoid a broken path within 10 s. The rest is for the clocks of the soak, which looks once a second. */
export const allowedDelayMs = 15_000;
/** Most problems are reported after 10 s, and a host counts as lost after a few more. */
export const allowedSilenceMs = 20_000;
/** `app-errors` looks back for five minutes. */
const errorsLastMs = 6 * 60_000;
/** An instance may finish its connections for 30 s after its successor has started. */
const drainMs = 60_000;
/** The soak asks each host separately, so it can see a start this much later than the end that follows it. */
const lookMs = 3_000;
/** Instances return to a host when it has been back for a minute, one after the other. */
const returnMs = 180_000;
/** Fewer failures, or those of one moment, can come from a busy machine. */
const leastOutage = { failures: 3, ms: 2_000 };

/** Failures that are closer belong to one outage, also if other requests succeed between them. */
export function outageGapMs(app: Request['app']): number {
  return app === sleepingApp ? 20_000 : 6_000;
}

/** Returns the broken promises, oldest first. `patience` multiplies the allowed delays. */
export function judge(history: History, patience = 1): readonly Finding[] {
  return [
    ...databaseApps.flatMap((app) => lostWrites(history, app)),
    ...(history.requests.some(({ app }) => app === pairedApp) ? lostWrites(history, pairedApp) : []),
    ...needlessStops(history, patience),
    ...apps.flatMap((app) => [...needlessFailures(history, app, patience), ...silences(history, app, patience)]),
    ...falseReadiness(history, patience),
    ...staleErrors(history),
    ...badAdvice(history),
    ...history.failures,
  ].sort((a, b) => a.atMs - b.atMs);
}

/** Those before the last step. What happens next can still excuse the later ones. */
export function earlierFindings(history: History, patience: number): readonly Finding[] {
  const endMs = history.steps.at(-1)?.fromMs ?? 0;
  return judge(history, patience).filter(({ atMs }) => atMs < endMs);
}

/** Each lost write is reported once, at the first read that lacks it. */
function lostWrites({ requests, reads, losses }: History, app: WrittenApp): readonly Finding[] {
  const finding = (atMs: number, text: string): Finding => ({ rule: 'writes', atMs, text: `${app}: ${text}` });
  const acknowledged = requests.filter((each) => each.app === app && each.id !== null && each.failure === null);
  if (acknowledged.length === 0) return [finding(0, 'no write was acknowledged')];
  const isReported = ({ sentAtMs, atMs }: Request): boolean =>
    losses.some((loss) => loss.app === app && overlaps(loss, { fromMs: sentAtMs, toMs: atMs }));
  const expected = new Set(acknowledged.filter((write) => !isReported(write)));
  const ownReads = reads.filter((read) => read.app === app);
  const lost = ownReads.flatMap(({ atMs, ids }) => {
    const present = new Set<number | null>(ids);
    const missing = [...expected].filter((write) => write.atMs < atMs && !present.has(write.id));
    const [first] = missing;
    if (first === undefined) return [];
    for (const write of missing) expected.delete(write);
    const times = `from ${seconds(first.atMs)} to ${seconds(missing.at(-1)?.atMs ?? 0)} through ${routersOf(missing)}`;
    return finding(
      first.atMs,
      `${missing.length} acknowledged writes are lost unreported, ${times}; the first is ${first.id}`,
    );
  });
  const lastReadMs = ownReads.at(-1)?.atMs ?? 0;
  const unread = acknowledged.filter(({ atMs }) => atMs >= lastReadMs);
  const last = unread.at(-1);
  if (last === undefined) return lost;
  return [...lost, finding(last.atMs, `${unread.length} acknowledged writes could not be read back`)];
}

function hasVolume({ app, role }: Life): boolean {
  return role === 'db' || app === leasedApp;
}

function canStop({ kind, host }: Fault, life: Life): boolean {
  // Its lease needs its own agent and a majority.
  if (life.app === leasedApp && (silencing.includes(kind) || kind === 'pulled cable' || kind === 'power cut'))
    return true;
  if (!pathFaults.includes(kind)) return false;
  // Instances without a volume leave a host that nobody reaches, and others make room for its return.
  return !hasVolume(life) || (host === life.host && (kind === 'power cut' || kind === 'pulled cable'));
}

/** Its successor has started on a host that has returned lately. */
function movesBack(life: Life, { lives, faults, undrains }: History, patience: number): boolean {
  // A deployment starts nothing on a host whose agent is silent, so that host has room for the app afterwards.
  const hasLostInstance = ({ kind, host, fromMs }: Fault): boolean =>
    silencing.includes(kind) &&
    lives.some((each) => each.app === life.app && each.host === host && each.toMs > fromMs && each.toMs < life.toMs);
  const mended = faults.filter(
    (fault) => pathFaults.includes(fault.kind) || fault.kind === 'reboot without agent' || hasLostInstance(fault),
  );
  const returns = [...undrains, ...mended.map(({ host, toMs }) => ({ host, atMs: toMs }))];
  const isRecent = (atMs: number, limitMs: number): boolean =>
    atMs <= life.toMs && life.toMs < atMs + limitMs * patience;
  return (
    !hasVolume(life) &&
    lives.some(
      ({ app, host, fromMs }) =>
        app === life.app &&
        host !== life.host &&
        isRecent(fromMs - lookMs, drainMs + lookMs) &&
        returns.some((each) => each.host === host && isRecent(each.atMs, returnMs)),
    )
  );
}

function needlessStops(history: History, patience: number): readonly Finding[] {
  const { lives, steps, faults, replacements } = history;
  return lives.flatMap((life): Finding | readonly Finding[] => {
    if (life.toMs === Infinity) return [];
    const recent = { fromMs: life.toMs - allowedDelayMs * patience, toMs: life.toMs };
    const around = steps.filter((step) => overlaps(step, recent));
    const isAsked = around.some(({ mayStop }) => mayStop.some((start) => `${life.app}/${life.role}`.startsWith(start)));
    const since = { fromMs: around[0]?.fromMs ?? recent.fromMs, toMs: life.toMs };
    const isReplaced = replacements.some(
      ({ app, host, atMs }) =>
        app === life.app && host === life.host && atMs <= life.toMs && life.toMs < atMs + drainMs * patience,
    );
    if (
      isAsked ||
      isReplaced ||
      movesBack(life, history, patience) ||
      faults.some((fault) => overlaps(fault, since) && canStop(fault, life))
    )
      return [];
    return {
      rule: 'instances',
      atMs: life.toMs,
      text: `${life.container} on ${life.host} was stopped without a cause`,
    };
  });
}

interface Outage extends Period {
  readonly requests: Request[];
}

export function outagesOf(requests: readonly Request[]): readonly Outage[] {
  const outages: Outage[] = [];
  for (const request of requests) {
    const last = outages.at(-1);
    if (last !== undefined && request.atMs - last.toMs < outageGapMs(request.app)) {
      last.toMs = request.atMs;
      last.requests.push(request);
    } else outages.push({ fromMs: request.atMs, toMs: request.atMs, requests: [request] });
  }
  return outages;
}

function lasting(requests: readonly Request[], patience: number): readonly Outage[] {
  return outagesOf(requests).filter(
    (outage) => outage.requests.length >= leastOutage.failures && lengthOf(outage) >= leastOutage.ms * patience,
  );
}

export function failuresOf({ requests }: History, app: Request['app']): readonly Request[] {
  return requests.filter((each) => each.app === app && each.failure !== null);
}

function routersOf(requests: readonly Request[]): string {
  return [...new Set(requests.map(({ router }) => router))].sort().join(', ');
}

function needlessFailures(history: History, app: App, patience: number): readonly Finding[] {
  const needless = failuresOf(history, app).filter((each) => mustSucceed(each, history, allowedDelayMs * patience));
  return lasting(needless, patience).map(({ fromMs, toMs, requests }) => ({
    rule: 'requests',
    atMs: fromMs,
    text:
      `${app}: ${requests.length} requests through ${routersOf(requests)} failed until ${seconds(toMs)} ` +
      `(${requests.at(-1)?.failure}), although a ready instance was reachable`,
  }));
}

function falseReadiness(history: History, patience: number): readonly Finding[] {
  const wrong = history.requests.filter(
    (each) =>
      each.app === 'ready' && each.failure === null && mustBeUnready(each, history, allowedSilenceMs * patience),
  );
  return lasting(wrong, patience).map(({ fromMs, toMs, requests }) => ({
    rule: 'requests',
    atMs: fromMs,
    text: `${routersOf(requests)} had no tunnel and lacked an app, but its readiness URL answered 200 until ${seconds(toMs)}`,
  }));
}

function silences(history: History, app: App, patience: number): readonly Finding[] {
  const explained = history.statuses.filter(({ reasons }) => reasons[app]?.length).map(({ atMs }) => atMs);
  return outagesOf(failuresOf(history, app)).flatMap(({ fromMs, toMs, requests }): Finding | readonly Finding[] => {
    const marks = [fromMs, ...explained.filter((atMs) => atMs > fromMs && atMs < toMs), toMs];
    const longest = marks
      .slice(1)
      .map((end, index) => ({ fromMs: marks[index] ?? end, toMs: end }))
      .reduce((most, each) => (lengthOf(each) > lengthOf(most) ? each : most));
    if (lengthOf(longest) <= allowedSilenceMs * patience) return [];
    const what = `requests through ${routersOf(requests)} failed until ${seconds(longest.toMs)} (${requests.at(-1)?.failure})`;
    return { rule: 'status', atMs: longest.fromMs, text: `${app}: ${what}, and status gave no reason` };
  });
}

/** The recovery after each step does not wait for this problem, because it lasts for minutes. */
function staleErrors(history: History): readonly Finding[] {
  return apps.flatMap((app): Finding | readonly Finding[] => {
    const disturbed = [...history.faults, ...outagesOf(failuresOf(history, app))];
    const stale = history.statuses.find(
      ({ atMs, erring }) =>
        erring.includes(app) && !disturbed.some((each) => overlaps(each, { fromMs: atMs - errorsLastMs, toMs: atMs })),
    );
    if (stale === undefined || stale.atMs < errorsLastMs) return [];
    return {
      rule: 'status',
      atMs: stale.atMs,
      text: `${app}: status reports app-errors, but nothing has failed for 6 minutes`,
    };
  });
}

function badAdvice({ followed }: History): readonly Finding[] {
  const texts = { invalid: 'is not a valid command', refused: 'has failed', idle: 'has not ended the problem' };
  return followed.flatMap(({ atMs, kind, command, result, output }) =>
    result === 'fine'
      ? []
      : {
          rule: 'advice' as const,
          atMs,
          text: `"${command}", advised for ${kind}, ${texts[result]}\n${output}`.trim(),
        },
  );
}
