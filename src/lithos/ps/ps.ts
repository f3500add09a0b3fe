import { join, resolve } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { parse } from '../../base/schema.ts';
import { type ConfigProblem, formatProblem } from '../../config/problem.ts';
import { loadMaster } from '../config/master.ts';
import { treeClient } from '../tree/client.ts';
import { usualMaster } from './forest.ts';
import { surveyJson } from './json.ts';
import { toldStatus } from './messages.ts';
import { monitor } from './monitor.ts';
import { type ColorOption, painter, printable, wantsColor } from './paint.ts';
import { openProc, type Proc } from './proc.ts';
import { type SurveyedTree, survey } from './survey.ts';
import { type Answer, treesText } from './tree-text.ts';

export interface PsOptions {
  /** Only the tree with this master config; null: all. */
  readonly config: string | null;
  /** Prints one JSON document with data from /proc. */
  readonly json: boolean;
  /** Prints the tree's own status document instead. */
  readonly status: boolean;
  readonly monitor: boolean;
  readonly color: ColorOption;
}

/** A hung tree must not prevent showing the data from /proc. */
const answerMs = 500;
const refreshMs = 1_000;

/** Exit code for invalid options. */
const usageError = 2;

/** Exit code: 0 on success, 1 if /proc is unreadable or no tree runs with the given config, 2 for invalid options. */
export async function printProcesses(options: PsOptions): Promise<number> {
  if (options.monitor && (options.json || options.status)) {
    fail(`--monitor cannot be combined with ${options.json ? '--json' : '--status'}`);
    return usageError;
  }
  try {
    if (options.status) return await printStatusDocument(options.config ?? usualMaster);
    const proc = openProc('/proc');
    return options.monitor ? await watch(proc, options) : await printOnce(proc, options);
  } catch (error) {
    return fail(errorText(error));
  }
}

async function printOnce(proc: Proc, { config, json, color }: PsOptions): Promise<number> {
  const found = survey(proc, config);
  printProblems(found.problems);
  if (json) process.stdout.write(surveyJson(found));
  else if (found.trees.length > 0 || config === null) {
    const answers = await Promise.all(found.trees.map(ask));
    const trees = found.trees.map((tree, index) => ({ tree, answer: answers[index] ?? null }));
    process.stdout.write(treesText(trees, Date.now(), paintFor(color)));
  }
  if (config === null || found.trees.some(({ pid }) => pid !== null)) return 0;
  return fail(`no supervisor is running with ${resolve(config)}`);
}

async function ask({ pid, socket }: SurveyedTree): Promise<Answer> {
  if (pid === null || socket === null) return null;
  try {
    return { kind: 'told', told: parse(toldStatus, await treeClient(socket, answerMs).status()) };
  } catch (error) {
    return { kind: 'silent', reason: errorText(error) };
  }
}

async function printStatusDocument(config: string): Promise<number> {
  const loaded = loadMaster(resolve(config));
  if (loaded.kind === 'refused') {
    printProblems(loaded.problems);
    return 1;
  }
  const status = await treeClient(join(loaded.master.runtimeDir, 'tree.sock')).status();
  process.stdout.write(`${JSON.stringify(status, null, 2)}\n`);
  return 0;
}

async function watch(proc: Proc, { config, color }: PsOptions): Promise<number> {
  const { problems } = survey(proc, config);
  if (problems.length > 0) {
    printProblems(problems);
    return 1;
  }
  const ended = new AbortController();
  const end = (): void => ended.abort();
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const signal of signals) process.once(signal, end);
  const isTerminal = process.stdout.isTTY === true;
  try {
    await monitor({
      look: () => ({ survey: survey(proc, config), atMs: performance.now() }),
      paint: paintFor(color),
      output: process.stdout,
      keys: isTerminal && process.stdin.isTTY === true ? process.stdin : null,
      isTerminal,
      everyMs: refreshMs,
      ended: ended.signal,
    });
  } finally {
    for (const signal of signals) process.off(signal, end);
  }
  return 0;
}

function paintFor(color: ColorOption) {
  return painter(wantsColor(color, process.env.NO_COLOR, process.stdout.isTTY === true));
}

function printProblems(problems: readonly ConfigProblem[]): void {
  for (const problem of problems) process.stderr.write(`${printable(formatProblem(problem))}\n`);
}

function fail(message: string): number {
  process.stderr.write(`lithos ps: ${printable(message)}\n`);
  return 1;
}
