import { dirname, join } from 'node:path';
import { formatSeconds } from '../../base/durations.ts';
import { loadConfig } from '../../config/load.ts';
import { formatProblem } from '../../config/problem.ts';
import { readMetadata } from '../configuration/metadata.ts';
import { problemText } from '../configuration/yaml-text.ts';
import { openRecorder } from '../recording/recorder.ts';
import type { Terminal } from '../replay/replay-command.ts';
import { countsText, movesSummary, moveTable } from '../schedule/move-table.ts';
import type { Library } from '../scheduler/library.ts';
import { startRunner } from '../scheduler/runner.ts';
import { includedSources, readSources } from '../scheduler/sources.ts';
import type { PlanEvent } from './plan.ts';
import { emptyPlan, planSchemaWith } from './plan.ts';
import { type AddedSimulation, type Happening, type Simulated, type SimulateOptions, simulate } from './simulate.ts';

export interface SimulateCommandOptions {
  readonly library: Library;
  readonly nodes: number;
  readonly hours: number;
  readonly plan?: string;
  /** Absent: the included scheduler. */
  readonly configDir?: string;
  readonly seed: number;
  readonly record?: string;
  readonly json: boolean;
  readonly added: AddedSimulation;
}

const maxLines = 40;

/** `stellwerk verwalter simulate`; returns the exit code. */
export async function simulateCommand(
  options: SimulateCommandOptions,
  { print, complain, progress }: Terminal,
  workerUrl?: URL,
): Promise<number> {
  const { configDir, library, added } = options;
  const read = options.plan === undefined ? null : loadConfig(options.plan, planSchemaWith(added));
  if (read?.kind === 'refused') {
    for (const problem of read.problems) complain(`${formatProblem(problem)}\n`);
    return 2;
  }
  const { plan, settings } = read?.value ?? { plan: emptyPlan, settings: null };
  const isAdded = settings !== null;
  if (configDir === undefined && !isAdded) {
    complain(`--config-dir is missing. Only a plan with the key ${added.key} works without it.\n`);
    return 2;
  }
  let sources: ReturnType<typeof readSources>;
  try {
    sources = configDir === undefined ? includedSources(library) : readSources(configDir, library);
  } catch (error) {
    complain(`${(error as Error).message}\n`);
    return 2;
  }
  const metadata = configDir === undefined ? { data: {}, problems: [] } : readMetadata(join(configDir, 'runtime'));
  for (const problem of metadata.problems) complain(`${problemText(problem)}\n`);
  let clock = 0;
  const { record: folder } = options;
  const names = [...plan.datacenters.keys()];
  const recorders = new Map(
    (folder === undefined ? [] : names.length > 0 ? names : [null]).map((site) => [
      site,
      openRecorder({
        dir: join(folder ?? '', site ?? ''),
        keep: { ms: Number.POSITIVE_INFINITY, bytes: Number.POSITIVE_INFINITY },
        nowMs: () => clock,
        setError: (text) => text !== null && complain(`${text}\n`),
        log: (line) => complain(`${line}\n`),
      }),
    ]),
  );
  const runner = startRunner(workerUrl === undefined ? { library } : { library, workerUrl });
  const started = performance.now();
  const told: Happening[] = [];
  try {
    const given: SimulateOptions = {
      plan,
      nodes: options.nodes,
      durationMs: options.hours * 3_600_000,
      seed: options.seed,
      sources,
      runtime: metadata.data,
      runner,
      async record(round, site) {
        clock = round.timestamp;
        recorders.get(site)?.record(round);
        await recorders.get(site)?.written();
      },
      progress(done, all) {
        if (done % 100 === 0) progress?.(`${done} of ${all} ${isAdded ? added.unit : 'rounds'}`);
      },
    };
    let story: ReturnType<typeof simulate>;
    try {
      story = isAdded ? added.play(given, settings, dirname(options.plan ?? '')) : simulate(given);
    } catch (error) {
      complain(`${(error as Error).message}\n`);
      return 2;
    }
    for (;;) {
      const step = await story.next();
      if (step.done === true) {
        progress?.('');
        const wallMs = performance.now() - started;
        if (options.json) print(`${JSON.stringify({ ...step.value, told }, null, 2)}\n`);
        else print((isAdded ? added.resultText(step.value) : '') + summaryText(step.value, wallMs));
        return step.value.failed > 0 ? 1 : 0;
      }
      if (options.json) told.push(step.value);
      else {
        progress?.('');
        print(happeningText(step.value));
      }
    }
  } finally {
    for (const recorder of recorders.values()) await recorder.stop();
    await runner.stop();
  }
}

/** `d hh:mm:ss` since the beginning. */
function clockText(ms: number): string {
  const pad = (value: number): string => String(Math.floor(value)).padStart(2, '0');
  const days = Math.floor(ms / 86_400_000);
  const time = `${pad((ms / 3_600_000) % 24)}:${pad((ms / 60_000) % 60)}:${pad((ms / 1000) % 60)}`;
  return days === 0 ? `+${time}` : `+${days}d ${time}`;
}

function happeningText(happening: Happening): string {
  const at = clockText(happening.atMs) + (happening.datacenter === undefined ? '' : `  ${happening.datacenter}`);
  switch (happening.kind) {
    case 'event':
      return `${at}  ${eventText(happening.event, happening.ends)}\n`;
    case 'leader':
      return `${at}  ${happening.hostname === null ? 'no host is left to lead' : `${happening.hostname} leads`}\n`;
    case 'changes':
      return happening.changes.map((change) => `${at}  ${change}\n`).join('');
    case 'failed':
      return `${at}  round ${happening.round} failed: ${happening.error}\n`;
    case 'moves': {
      const { moves, round } = happening;
      const more = moves.length > maxLines ? `    … and ${moves.length - maxLines} more; --json lists all\n` : '';
      return `${at}  round ${round}: ${movesSummary(moves)}\n${moveTable(moves.slice(0, maxLines), '    ')}${more}`;
    }
    default:
      return happening satisfies never;
  }
}

function eventText(event: PlanEvent, ends: boolean): string {
  switch (event.tag) {
    case 'Crash':
      return `${event.value.node} ${ends ? 'is back' : 'crashes'}`;
    case 'Partition':
      return `${ends ? 'the partition heals' : 'a partition'}: ${event.value.nodes.join(', ')}`;
    case 'Load':
      return `the load${event.value.datacenter === null ? '' : ` of ${event.value.datacenter}`} is ${ends ? 'as it was' : `${event.value.factor} times as high`}`;
    case 'Metric':
      return `${event.value.rule} of ${event.value.node} is ${ends ? 'as it was' : event.value.value}`;
    case 'Action':
      return `action ${JSON.stringify(event.value.action)}`;
    case 'Link': {
      const { from, to, oneWay, delay, loss } = event.value;
      const faults = [delay === null ? [] : `${delay} ms of delay`, loss === null ? [] : `${100 * loss} % loss`].flat();
      const state = faults.length === 0 ? 'is cut' : `has ${faults.join(' and ')}`;
      return `the link ${oneWay ? `from ${from} to` : `between ${from} and`} ${to} ${ends ? 'is as it was' : state}`;
    }
    case 'Site':
      return `${event.value.datacenter} ${ends ? 'has power again' : 'loses power'}`;
    case 'Skew':
      return `the clocks of ${event.value.datacenter} are ${ends ? 'right' : 'wrong'}`;
    default:
      return event satisfies never;
  }
}

function summaryText(result: Simulated, wallMs: number): string {
  const warnings = result.warnings.map((warning) => `warning: ${warning}\n`).join('');
  const perMinute = (result.rounds / wallMs) * 60_000;
  return (
    `${warnings}${result.rounds} rounds, ${result.failed} failed, ${result.differing} gave another schedule: ` +
    `${countsText(result.moves)}; ${result.elections} leader(s); ` +
    `${formatSeconds(wallMs)}, ${perMinute.toFixed(0)} rounds a minute\n`
  );
}
