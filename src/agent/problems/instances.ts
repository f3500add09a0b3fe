import { endText as appEndText } from '../../apps/host/instance-facts.ts';
import { hintsFor } from '../../apps/model/hints.ts';
import { appContainerOf, programIn } from '../../apps/model/programs.ts';
import type { AppsState } from '../../apps/model/state.ts';
import { groupBy } from '../../base/group-by.ts';
import type { ContainerEnd } from '../../lithos/tree/status.ts';
import type { ContainerFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** An image may have to be read from a slow disk first. */
const startMs = 30_000;
/** A single exit followed by a restart is not a problem yet. */
const downMs = 5_000;

/** Processes whose instances fail or do not run, one finding for each. */
export function instanceFindings(
  containers: readonly ContainerFacts[],
  nowMs: number,
  apps: AppsState | null = null,
): readonly Finding[] {
  return [...groupBy(containers, ({ sandbox, process }) => `${sandbox}/${process}`)].flatMap(([name, all]) => [
    ...failing(name, all, nowMs, apps),
    ...missing(name, all, nowMs),
  ]);
}

function failing(
  name: string,
  all: readonly ContainerFacts[],
  nowMs: number,
  apps: AppsState | null,
): readonly Finding[] {
  const found = all.flatMap((container) => {
    const since = failingSince(container, nowMs);
    return since === null ? [] : [{ container, since }];
  });
  const newest = found.reduce<(typeof found)[number] | undefined>(
    (last, each) => ((each.container.lastEnd?.atMs ?? 0) > (last?.container.lastEnd?.atMs ?? -1) ? each : last),
    undefined,
  );
  if (newest === undefined) return [];
  const { container } = newest;
  const who = all.length === 1 ? container.name : `${found.length} of ${all.length} instances of ${name}`;
  return [
    {
      kind: 'instance-failing',
      severity: 'error',
      subject: name,
      message: `${who} ${found.length === 1 ? 'keeps' : 'keep'} failing: ${endText(container.lastEnd, hasNoMemoryLimit(container, apps))}`,
      sandbox: container.sandbox,
      instance: container.name,
      sinceMs: Math.min(...found.map(({ since }) => since)),
      output: container.lastOutput ?? [],
      advice: appHints(container, apps).join(' ') || adviceFor(container.lastEnd, name),
    },
  ];
}

/** Null: it works, or has failed only once and was started again. */
function failingSince(container: ContainerFacts, nowMs: number): number | null {
  const { failing: told, lastEnd, phase, startedAtMs } = container;
  const isUp = phase === 'running';
  if (told === undefined) {
    // An older tree reports only how the last run ended.
    if (lastEnd === null || !isFailure(lastEnd)) return null;
    const isNew = startedAtMs === null || nowMs - startedAtMs < downMs;
    return (isUp && !isNew) || (container.restarts < 2 && nowMs - lastEnd.atMs < downMs) ? null : lastEnd.atMs;
  }
  if (told === null) return null;
  const isCertain = told.ends > 1 || lastEnd?.failure != null;
  return isCertain || (!isUp && nowMs - told.sinceMs >= downMs) ? told.sinceMs : null;
}

const sigterm = 15;

function isFailure({ exitCode, signal, failure, oomKilled }: ContainerEnd): boolean {
  if (failure !== null || oomKilled) return true;
  return signal === null ? exitCode !== 0 : signal !== sigterm;
}

function hasNoMemoryLimit({ sandbox, process }: ContainerFacts, apps: AppsState | null): boolean {
  const found = appContainerOf(apps, sandbox, process);
  return found !== null && programIn(found.release, found.name)?.memoryLimit === 'none';
}

function endText(end: ContainerEnd | null, isUnlimited: boolean): string {
  if (end === null) return 'unknown reason';
  if (end.failure !== null) return `it cannot be started: ${end.failure.message}`;
  if (end.oomKilled)
    return isUnlimited ? 'its host has run out of memory' : 'it needs more memory than its memory-limit';
  if (end.signal !== null) return `ended by signal ${end.signal}`;
  return end.exitCode === null ? 'it was killed' : `exit code ${end.exitCode}`;
}

function appHints(
  { sandbox, process, lastEnd, lastOutput = [] }: ContainerFacts,
  apps: AppsState | null,
): readonly string[] {
  const found = appContainerOf(apps, sandbox, process);
  if (found === null) return [];
  const { app, name, release } = found;
  const processes = Object.keys(release?.processes ?? {});
  const program = programIn(release, name);
  return hintsFor({
    app,
    name,
    end: appEndText(lastEnd, program?.memoryLimit),
    output: lastOutput,
    program,
    processes,
  });
}

function adviceFor(end: ContainerEnd | null, name: string): string {
  if (end?.failure != null) return 'Correct what the message names. lithos tries again by itself.';
  if (end?.oomKilled === true)
    return 'Raise memory-limit in the container config, or make the program use less memory.';
  return `Correct the program or its variables. Its log: stellwerk logs ${name}`;
}

function missing(name: string, all: readonly ContainerFacts[], nowMs: number): readonly Finding[] {
  const found = all.filter(
    (container) =>
      failingSince(container, nowMs) === null &&
      (container.phase === 'starting' ||
        // An instance that exited normally waits for its next start.
        (container.phase === 'waiting' && container.lastEnd === null)),
  );
  const [first] = found;
  if (first === undefined) return [];
  return [
    {
      kind: 'instance-missing',
      severity: 'error',
      subject: name,
      message: `${found.length} of ${all.length} instances of ${name} ${found.length === 1 ? 'does' : 'do'} not start`,
      sandbox: first.sandbox,
      instance: first.name,
      afterMs: startMs,
      advice:
        first.waitsFor === undefined
          ? 'Read the log of the tree: master.log in the default-log-dir of lithos.'
          : `It starts when ${first.waitsFor} has ended, which still has its volume.`,
    },
  ];
}
