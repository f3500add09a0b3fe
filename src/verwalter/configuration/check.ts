import { statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { isObject, type Json, type JsonObject, parseJson } from '../../base/json.ts';
import { readTextFile } from '../../base/text-file.ts';
import { readSandbox } from '../render/sandbox.ts';
import { readTemplateTree } from '../render/template-tree.ts';
import { hostsOf } from '../round/run-input.ts';
import { luaSyntaxProblem, runScheduler } from '../scheduler/engine.ts';
import type { Library } from '../scheduler/library.ts';
import { checkOutput } from '../scheduler/output.ts';
import { encodingWarnings, readSources } from '../scheduler/sources.ts';
import { scheduleProblems } from './check-schedule.ts';
import { legacyTemplates } from './legacy.ts';
import { readMetadata } from './metadata.ts';
import { missingPrograms } from './missing-programs.ts';
import { templateFolders } from './template-folders.ts';
import { problemText } from './yaml-text.ts';

export interface Checked {
  readonly problems: readonly string[];
  /** What was checked. */
  readonly seen: string;
}

/** Runs all checks of a configuration folder that need no cluster. */
export async function checkConfigDir(dir: string, library: Library, scheduleFile?: string): Promise<Checked> {
  const problems: string[] = [];
  let modules = 0;
  try {
    if (!statSync(dir).isDirectory()) throw new Error('not a folder');
  } catch (error) {
    return { problems: [`${dir}: ${(error as Error).message}`], seen: 'nothing checked' };
  }
  try {
    const { files } = readSources(dir, library);
    modules = Object.keys(files).length;
    const loaded = await runScheduler({ sources: files, library, seed: 0 });
    if (!loaded.ok) problems.push(join(dir, loaded.message));
    // Check modules that main.lua requires only while scheduling, without running them.
    for (const [path, source] of Object.entries(files)) {
      const problem = path === 'main.lua' ? null : luaSyntaxProblem(source, `@scheduler/v1/${path}`);
      if (problem !== null) problems.push(join(dir, problem));
    }
  } catch (error) {
    problems.push((error as Error).message);
  }
  const templates = checkTemplates(join(dir, 'templates'));
  problems.push(...templates.problems);
  try {
    readSandbox(join(dir, 'sandbox'));
  } catch (error) {
    problems.push((error as Error).message);
  }
  if (scheduleFile !== undefined) problems.push(...scheduleProblems(dir, scheduleFile));
  for (const part of ['runtime', 'machine']) problems.push(...readMetadata(join(dir, part)).problems.map(problemText));
  return {
    problems: [...new Set(problems)],
    seen: `${modules} scheduler file(s), ${templates.seen}`,
  };
}

function checkTemplates(dir: string): Checked {
  const folders = templateFolders(dir);
  const problems: string[] = [];
  for (const folder of folders) {
    try {
      readTemplateTree(folder);
    } catch (error) {
      const { message } = error as Error;
      problems.push(message.startsWith(folder) ? message : `${folder}: ${message}`);
    }
  }
  const names = folders.map((folder) => relative(dir, folder)).join(', ');
  return { problems: [...problems, ...legacyTemplates(dir)], seen: `templates ${names === '' ? 'none' : names}` };
}

/** Checks a folder that will become templates/ or runtime/ of a configuration folder. */
export function checkPart(dir: string, part: 'templates' | 'runtime'): Checked {
  if (!statSync(dir, { throwIfNoEntry: false })?.isDirectory())
    return { problems: [`${dir}: not a folder`], seen: 'nothing checked' };
  return part === 'templates'
    ? checkTemplates(dir)
    : { problems: readMetadata(dir).problems.map(problemText), seen: 'metadata' };
}

/** Finds configuration that works, but probably not as intended. */
export function configWarnings(dir: string, library: Library): readonly string[] {
  let files: Readonly<Record<string, string>> = {};
  try {
    ({ files } = readSources(dir, library));
  } catch {
    // checkConfigDir reports it.
  }
  return [...encodingWarnings(files).map((text) => join(dir, text)), ...missingPrograms(dir)];
}

export async function scheduleOnce(options: {
  readonly input: string;
  readonly configDir: string;
  readonly library: Library;
  readonly verify: boolean;
  /** Treat warnings and writes to globals as errors. */
  readonly strict?: boolean;
}): Promise<{
  readonly text: string;
  readonly log: string;
  readonly warnings: readonly string[];
  readonly error: string | null;
}> {
  const failed = (error: string, log = '') => ({ text: '', log, warnings: [], error });
  let input: Json;
  try {
    input = parseJson(readTextFile(options.input === '-' ? 0 : options.input));
  } catch (error) {
    return failed(`${options.input}: ${(error as Error).message}`);
  }
  if (!isObject(input)) return failed(`${options.input}: not an object`);
  let files: Readonly<Record<string, string>>;
  try {
    ({ files } = readSources(options.configDir, options.library));
  } catch (error) {
    return failed((error as Error).message);
  }
  const runtime = runtimeOf(input, options.configDir);
  input = { ...input, runtime: runtime.data };
  const seed = typeof input.seed === 'number' ? Math.trunc(input.seed) : 0;
  const request = { sources: files, library: options.library, input, seed, strict: options.strict ?? false };
  const run = await runScheduler(request);
  if (!run.ok) return failed(`${run.message}${run.traceback}`, run.log);
  if (options.verify) {
    const again = await runScheduler(request);
    if (!again.ok || again.text !== run.text || again.log !== run.log) {
      return failed('the scheduler gave another result for the same input', run.log);
    }
  }
  const output = checkOutput(run.text ?? '', hostsOf(input), {
    warnings: run.warnings,
    strict: options.strict ?? false,
  });
  if (!output.ok) return failed(output.error, run.log);
  const warnings = [...runtime.warnings, ...output.warnings];
  return { text: JSON.stringify(output.data, null, 2), log: run.log, warnings, error: null };
}

/** Uses the metadata in the input if present, and otherwise reads it from the configuration folder. */
function runtimeOf(input: JsonObject, configDir: string): { data: Json; warnings: readonly string[] } {
  const given = input.runtime;
  if (isObject(given) && Object.keys(given).length > 0) return { data: given, warnings: [] };
  const { data, problems } = readMetadata(join(configDir, 'runtime'));
  return { data, warnings: problems.map(problemText) };
}
