import { chmodSync, mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, normalize, relative, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { accountOf, groupOf } from './account.ts';
import { asRoot, sudo } from './as-root.ts';
import { contentHash } from './content-hash.ts';
import { type FileJournal, replaceDurably, type WantedRights } from './file-journal.ts';
import { matchingFiles, pathPattern } from './path-pattern.ts';
import { type CommandOptions, type CommandResult, runCommand } from './process.ts';
import { programPath } from './program-path.ts';
import { valueAt } from './redact.ts';
import { expand, type FileRights, innerCommands, type RenderCommand, stagingName } from './render-command.ts';
import type { RenderFile } from './render-yaml.ts';
import type { RoleJob, RoleTools } from './role-job.ts';
import { lets } from './sandbox.ts';
import { splitText } from './split-text.ts';
import { needsSudoService, runBySudoService } from './sudo-service.ts';

export interface Failure {
  /** The exit code for this failure: 20 command failed, 21 check failed and rolled back. */
  readonly code: 20 | 21;
  readonly error: string;
  /** The command that failed after files were written. It runs again after the rollback. */
  readonly again?: (run: Run) => Promise<CommandResult>;
}

/** The execution state of one render file. */
export interface Run {
  readonly job: RoleJob;
  readonly tools: RoleTools;
  readonly render: RenderFile;
  readonly names: Readonly<Record<string, string>>;
  /** Content hashes of the paths that its conditions watch, taken before its first command. */
  readonly before: ReadonlyMap<string, string>;
  readonly journal: FileJournal;
  /** Sandbox → its previous process config, or null if unknown. */
  readonly switched: Map<string, Buffer | null>;
  /** Folders that !Atomic has swapped. One of each pair is removed when the role finishes. */
  readonly swaps: { readonly old: string | null; readonly fresh: string }[];
  /** The staging folder and its destination while an !Atomic runs. */
  readonly staged: { readonly folder: string; readonly dest: string } | null;
  /** On the clock of performance.now(). */
  readonly deadline: number;
}

const sandboxPattern = /^[\w-]+(?:@[\w-]+)?$/;

export async function runList(list: readonly RenderCommand[], run: Run): Promise<Failure | null> {
  for (const command of list) {
    const failure = await runOne(command, run);
    if (failure === null) continue;
    // For nested commands, report the location of the innermost one.
    const located = innerCommands(command).length > 0 && failure.error.startsWith(`${run.render.file}:`);
    return located ? failure : { ...failure, error: `${run.render.file}:${command.line}: ${failure.error}` };
  }
  return null;
}

async function runOne(command: RenderCommand, run: Run): Promise<Failure | null> {
  const { tools, job } = run;
  const fill = (text: string): string => expand(text, run.names);
  switch (command.kind) {
    case 'Cmd':
    case 'RootCommand':
    case 'Check': {
      const [program, ...args] = command.argv;
      const isRoot = command.kind === 'RootCommand';
      const path = programPath(program, tools.configDir);
      if (!lets(tools.sandbox.allowedCommands, path)) return refused(command.kind, path, 'allowed-commands');
      const own: [string, ...string[]] = [program, ...args.map(fill)];
      const argv = asRoot(own, path, isRoot || tools.useSudo, isRoot ? null : tools.sandbox.runAs);
      return spawned(command.kind, program, run, (on) => start(argv, on, { asUser: argv === own && !isRoot }));
    }
    case 'Sh': {
      if (!lets(tools.sandbox.allowedCommands, '/bin/sh')) return refused('Sh', '/bin/sh', 'allowed-commands');
      const argv: [string, ...string[]] = ['/bin/sh', '-exc', fill(command.script)];
      return spawned('Sh', 'sh', run, (on) => start(argv, on, { asUser: true, shown: '/bin/sh -exc …' }));
    }
    case 'Copy': {
      const dest = absolute(fill(command.dest), tools);
      return guarded('Copy', dest, run, () => {
        write(dest, readFileSync(fill(command.src)), command.rights, run);
      });
    }
    case 'SplitText': {
      const pattern = absolute(fill(command.dest), tools);
      return guarded('SplitText', pattern, run, () => {
        const parts = splitText(readFileSync(fill(command.src), 'utf8'), command.section, command.validate);
        if ('problem' in parts) throw new Error(parts.problem);
        const files = parts.map(({ name, text }) => ({ path: pattern.replace('(*)', () => name), text }));
        for (const { path, text } of files) write(path, Buffer.from(text), command.rights, run);
        const kept = new Set(files.map(({ path }) => path));
        removeMatching(pattern, (path) => !kept.has(path), run);
      });
    }
    case 'CleanFiles': {
      const pattern = absolute(fill(command.pattern), tools);
      return guarded('CleanFiles', pattern, run, () => {
        const kept = new Set(readFileSync(fill(command.keepList), 'utf8').split('\n'));
        removeMatching(pattern, (_path, part) => !kept.has(part), run);
      });
    }
    case 'Lithos':
      return switchLithos(fill(command.sandbox), fill(command.src), run);
    case 'PeekLog': {
      const log = fill(command.log);
      const file = externalLog(log, tools);
      const size = file === null ? undefined : statSync(file, { throwIfNoEntry: false })?.size;
      if (size === undefined) tools.log(`!PeekLog ${log}: there is no such log`);
      else tools.externalLog(log, size);
      return null;
    }
    case 'Signal': {
      const file = absolute(fill(command.pidfile), tools);
      return spawned('Signal', `${command.signal} ${file}`, run, () =>
        Promise.resolve(signalled(file, command.signal)),
      );
    }
    case 'Atomic':
      return atomic(command, absolute(fill(command.dest), tools), run);
    case 'Condition': {
      const files = [...command.dirsChanged, ...command.filesChanged].some(
        (path) => contentHash(absolute(fill(path), tools)) !== run.before.get(path),
      );
      const { previous } = job;
      const variables = command.varsChanged.some(
        (path) => previous === null || !isDeepStrictEqual(valueAt(previous, path), valueAt(job.merged, path)),
      );
      if (files || variables) return runList(command.commands, run);
      tools.log(`!Condition at line ${command.line}: unchanged, skipped`);
      return null;
    }
    default:
      return command satisfies never;
  }
}

function refused(kind: string, what: string, key: string): Failure {
  return {
    code: 20,
    error: `!${kind} ${what}: not among ${key} of sandbox/*.yaml`,
  };
}

/** Runs a command and converts an unsuccessful exit to a failure. Checks are not rerun after a rollback. */
async function spawned(
  kind: string,
  what: string,
  run: Run,
  attempt: (run: Run) => Promise<CommandResult>,
): Promise<Failure | null> {
  const result = await attempt(run);
  if (result.ok) return null;
  const error = run.tools.redact(`!${kind} ${what}: ${result.problem}${lastLine(result)}`);
  return kind === 'Check' ? { code: 21, error } : { code: 20, error, again: attempt };
}

function isWritable(path: string, { staged, tools }: Run): boolean {
  const final =
    staged !== null && path.startsWith(`${staged.folder}/`) ? path.replace(staged.folder, () => staged.dest) : path;
  return lets(tools.sandbox.writablePaths, final.replace('(*)', '_').replaceAll(/[()]/g, ''));
}

function guarded(kind: string, path: string, run: Run, change: () => void): Failure | null {
  if (!isWritable(path, run)) return refused(kind, path, 'writable-paths');
  try {
    change();
    return null;
  } catch (error) {
    return { code: 20, error: `!${kind} ${path}: ${(error as Error).message}` };
  }
}

export function absolute(path: string, tools: RoleTools): string {
  return normalize(isAbsolute(path) ? path : join(tools.configDir, path));
}

function lithosProgram({ lithosSwitch, useSudo }: RoleTools): readonly [string, ...string[]] {
  return asRoot(lithosSwitch, lithosSwitch[0], useSudo, null);
}

async function start(
  argv: readonly [string, ...string[]],
  { job, tools, deadline, names }: Run,
  how: { readonly asUser: boolean; readonly shown?: string },
): Promise<CommandResult> {
  const left = Math.max(1, Math.round(deadline - performance.now()));
  tools.log(`$ ${how.shown ?? argv.join(' ')}`);
  const files = Object.entries(names).filter(([name]) => name.startsWith('files.'));
  const limits = {
    timeoutMs: Math.min(tools.sandbox.commandTimeoutMs, left),
    cwd: tools.configDir,
    signal: tools.signal,
  };
  const [program, , ...words] = argv;
  const run = (options: CommandOptions): Promise<CommandResult> =>
    program === sudo && needsSudoService() ? runBySudoService(words, limits) : runCommand(argv, options);
  const result = await run({
    ...limits,
    env: {
      VW_ROLE: job.role,
      VW_NODE: job.node,
      ...Object.fromEntries(
        files.map(([name, path]) => [`VW_FILES_${name.slice('files.'.length).toUpperCase()}`, path]),
      ),
    },
    ...(how.asUser && tools.sandbox.runAs !== null ? { account: accountOf(tools.sandbox.runAs) } : {}),
  });
  for (const line of result.output.split('\n')) if (line !== '') tools.log(`  ${line}`);
  if (!result.ok) tools.log(`  → ${result.problem}`);
  return result;
}

function lastLine({ output }: CommandResult): string {
  const line = output.trimEnd().split('\n').at(-1) ?? '';
  return line === '' ? '' : `: ${line.slice(0, 500)}`;
}

/** Extracts the error. The last line of `lithos switch` only says that nothing was changed. */
function refusalOf(result: CommandResult): string {
  const lines = result.output.split('\n').filter((line) => line !== '' && !/^(lithos switch|warning): /.test(line));
  const [first] = lines;
  if (first === undefined) return lastLine(result);
  return `: ${first.slice(0, 500)}${lines.length === 1 ? '' : ` (and ${lines.length - 1} more)`}`;
}

function wanted({ mode, owner, group }: FileRights): WantedRights {
  return {
    mode,
    uid: owner === null ? null : accountOf(owner).uid,
    gid: group === null ? null : groupOf(group),
  };
}

function write(dest: string, bytes: Buffer, rights: FileRights, { journal, tools }: Run): void {
  const old = journal.write(dest, bytes, wanted(rights));
  if (old === 'same') tools.log(`${dest} has these bytes already`);
  else tools.wrote(dest, old, bytes);
}

function removeMatching(pattern: string, goes: (path: string, part: string) => boolean, run: Run): void {
  const compiled = pathPattern(pattern);
  if ('problem' in compiled) throw new Error(compiled.problem);
  for (const [path, part] of matchingFiles(compiled)) {
    if (!goes(path, part)) continue;
    run.journal.remove(path);
    run.tools.log(`removed ${path}`);
  }
}

/** Resolves "ALIAS/path". Returns null if the alias is unknown or the path escapes its folder. */
function externalLog(name: string, tools: RoleTools): string | null {
  const [alias = '', ...rest] = name.split('/');
  const folder = Object.hasOwn(tools.sandbox.logDirs, alias) ? tools.sandbox.logDirs[alias] : undefined;
  if (folder === undefined || rest.length === 0) return null;
  const file = join(folder, ...rest);
  return relative(folder, file).startsWith('..') ? null : file;
}

function signalled(file: string, signal: NodeJS.Signals): CommandResult {
  try {
    const pid = Number(readFileSync(file, 'utf8').trim());
    if (!Number.isInteger(pid) || pid < 2) throw new Error('holds no process id');
    process.kill(pid, signal);
    return { ok: true, problem: '', output: '' };
  } catch (error) {
    return { ok: false, problem: (error as Error).message, output: '' };
  }
}

export function keptProcessConfig(sandbox: string, tools: RoleTools): string {
  return join(tools.storageDir, 'render', 'lithos', `${sandbox}.yaml`);
}

/** Passes a process config to lithos and stores it as the last accepted one. */
async function switchLithos(sandbox: string, src: string, run: Run): Promise<Failure | null> {
  const { tools } = run;
  if (!sandboxPattern.test(sandbox)) return { code: 20, error: `!Lithos ${sandbox}: not the name of a sandbox` };
  const kept = keptProcessConfig(sandbox, tools);
  const before = readIfThere(kept);
  const isSame = before !== null && readIfThere(resolve(tools.configDir, src))?.equals(before) === true;
  // A new agent renders all roles again. After a reboot, that would compete with the starts of their containers.
  const result = await switchSandbox(sandbox, src, run, isSame && run.job.previous === null);
  if (!result.ok) return { code: 20, error: `!Lithos ${sandbox}: ${result.problem}${refusalOf(result)}` };
  if (!run.switched.has(sandbox)) run.switched.set(sandbox, before);
  if (isSame) return null;
  try {
    mkdirSync(dirname(kept), { recursive: true, mode: 0o700 });
    replaceDurably(kept, readFileSync(src), 0o600);
    return null;
  } catch (error) {
    return { code: 20, error: `!Lithos ${sandbox}: ${(error as Error).message}` };
  }
}

/** Restores the previous process config of a sandbox. */
export async function switchBack(sandbox: string, bytes: Buffer, run: Run): Promise<CommandResult> {
  const kept = keptProcessConfig(sandbox, run.tools);
  replaceDurably(kept, bytes, 0o600);
  return switchSandbox(sandbox, kept, run);
}

async function switchSandbox(sandbox: string, file: string, run: Run, isRepeated = false): Promise<CommandResult> {
  const { tools } = run;
  const direct = await tools.directSwitch?.(sandbox, resolve(tools.configDir, file), isRepeated);
  if (direct) tools.log(`!Lithos ${sandbox}: ${direct.output.trimEnd()}`);
  return direct ?? start([...lithosProgram(tools), sandbox, file], run, { asUser: false });
}

function readIfThere(file: string): Buffer | null {
  try {
    return readFileSync(file);
  } catch {
    return null;
  }
}

async function atomic(
  command: Extract<RenderCommand, { readonly kind: 'Atomic' }>,
  dest: string,
  run: Run,
): Promise<Failure | null> {
  if (!isWritable(dest, run)) return refused('Atomic', dest, 'writable-paths');
  let fresh: string;
  try {
    fresh = mkdtempSync(join(dirname(dest), `${basename(dest)}.`));
    // The folder was created private. Open it up, so that each file's own mode controls access.
    chmodSync(fresh, 0o755);
  } catch (error) {
    return { code: 20, error: `!Atomic ${dest}: ${(error as Error).message}` };
  }
  const inner: Run = { ...run, names: { ...run.names, [stagingName]: fresh }, staged: { folder: fresh, dest } };
  const failure =
    (await runList(command.commands, inner)) ??
    guarded('Atomic', dest, run, () => {
      const old = folderBehind(dest);
      run.journal.point(dest, basename(fresh));
      run.swaps.push({ old, fresh });
      run.tools.log(`${dest} is ${basename(fresh)} now`);
    });
  if (failure !== null) rmSync(fresh, { recursive: true, force: true });
  return failure;
}

/** Returns the link's target if an earlier !Atomic created it, and null otherwise. */
function folderBehind(link: string): string | null {
  try {
    const target = readlinkSync(link);
    return target.startsWith(`${basename(link)}.`) && !target.includes('/') ? join(dirname(link), target) : null;
  } catch {
    return null;
  }
}
