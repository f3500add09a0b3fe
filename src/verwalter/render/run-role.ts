import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { contentHash } from './content-hash.ts';
import { startJournal } from './file-journal.ts';
import { TemplateError } from './handlebars.ts';
import { valueAt } from './redact.ts';
import { expand, machineNames } from './render-command.ts';
import type { RenderFile } from './render-yaml.ts';
import type { RoleJob, RoleTools } from './role-job.ts';
import { absolute, type Failure, type Run, runList, switchBack } from './run-command.ts';

/** `code` is the exit code: 10 template failed, 20 command failed, 21 check failed and rolled back. */
export type RoleResult =
  { readonly ok: true } | { readonly ok: false; readonly code: 10 | 20 | 21; readonly error: string };

/**
 * Renders all templates of a role to temporary files, then runs its commands in order. A failure restores the files and
 * the lithos process config to their state before the role's first write.
 */
export async function runRole(job: RoleJob, tools: RoleTools): Promise<RoleResult> {
  mkdirSync(tools.workDir, { recursive: true, mode: 0o700 });
  chmodSync(tools.workDir, 0o700);
  const folder = mkdtempSync(join(tools.workDir, `${job.role}-`));
  try {
    return await runFiles(renderAll(job, tools, folder), job, tools);
  } catch (error) {
    const message = tools.redact((error as Error).message);
    if (error instanceof TemplateError) return { ok: false, code: 10, error: message };
    return { ok: false, code: 20, error: message };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

interface RenderedFile {
  readonly render: RenderFile;
  readonly names: Readonly<Record<string, string>>;
}

function renderAll(job: RoleJob, tools: RoleTools, folder: string): readonly RenderedFile[] {
  return job.tree.renderFiles.map((render, index) => {
    const names: Record<string, string> = { role: job.role, node: job.node, config_dir: tools.configDir };
    for (const name of machineNames(render.commands)) {
      const value = valueAt(job.variables, name);
      if (typeof value !== 'string' && typeof value !== 'number') {
        throw new TemplateError(`${render.file}: {{ ${name} }}: machine/ has no such text or number`);
      }
      names[name] = String(value);
    }
    for (const [name, template] of Object.entries(render.templates)) {
      const file = join(folder, `${index}-${name}`);
      writeFileSync(file, job.tree.templates.render(template, job.variables, render.style, tools.log), { mode: 0o600 });
      names[`files.${name}`] = file;
      names[`templates.${name}`] = file;
      names.tmp_file = file;
      tools.log(`rendered ${template} as ${name}`);
    }
    return { render, names };
  });
}

async function runFiles(files: readonly RenderedFile[], job: RoleJob, tools: RoleTools): Promise<RoleResult> {
  const deadline = performance.now() + tools.sandbox.renderTimeoutMs;
  const runs: Run[] = [];
  for (const { render, names } of files) {
    const watched = render.commands.flatMap((command) =>
      command.kind === 'Condition' ? [...command.dirsChanged, ...command.filesChanged] : [],
    );
    const before = new Map(watched.map((path) => [path, contentHash(absolute(expand(path, names), tools))] as const));
    const run: Run = {
      job,
      tools,
      render,
      names,
      before,
      deadline,
      journal: startJournal(),
      switched: new Map(),
      swaps: [],
      staged: null,
    };
    runs.push(run);
    tools.action('start', render.file);
    const failure = await runList(render.commands, run);
    tools.action('finish', render.file);
    if (failure !== null) {
      await rollBack(failure, runs, tools);
      return { ok: false, code: failure.code, error: failure.error };
    }
  }
  for (const { old } of runs.flatMap(({ swaps }) => swaps)) {
    if (old !== null) rmSync(old, { recursive: true, force: true });
  }
  return { ok: true };
}

/** Rolls back newest first, and skips render files that disable rollback. */
async function rollBack(failure: Failure, runs: readonly Run[], tools: RoleTools): Promise<void> {
  tools.log(`failed: ${failure.error}`);
  let files = 0;
  for (const run of runs.toReversed()) {
    if (!run.render.rollback) continue;
    const changed = run.journal.changed();
    for (const problem of run.journal.restore()) tools.log(`cannot roll back ${problem}`);
    for (const { fresh } of run.swaps) rmSync(fresh, { recursive: true, force: true });
    if (changed.length > 0) tools.log(`rolled back ${changed.join(', ')}`);
    files += changed.length;
    // Programs must reload the restored files. Use a new deadline, because the role's may have passed.
    const again: Run = { ...run, deadline: performance.now() + tools.sandbox.commandTimeoutMs };
    for (const [sandbox, bytes] of run.switched) {
      if (bytes === null) continue;
      const result = await switchBack(sandbox, bytes, again);
      tools.log(
        result.ok ? `rolled back sandbox ${sandbox}` : `cannot roll back sandbox ${sandbox}: ${result.problem}`,
      );
    }
  }
  const last = runs.at(-1);
  if (failure.again !== undefined && last !== undefined && files > 0) {
    await failure.again({ ...last, deadline: performance.now() + tools.sandbox.commandTimeoutMs });
  }
}
