import { execFile, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { missingPrograms } from '../support/skipped.ts';

export type Suite = 'bookworm' | 'trixie';

/** A Debian without systemd, or the reason why there is none. */
export type MinimalRoot = { readonly folder: string } | { readonly problem: string };

/** The first call creates the root, which takes a minute. Tests must not change it. */
export async function minimalRoot(suite: Suite): Promise<MinimalRoot> {
  const missing = cannotEnter();
  if (missing !== null) return { problem: missing };
  try {
    const { stdout } = await promisify(execFile)(join(import.meta.dirname, 'root.sh'), [suite, 'minimal']);
    return { folder: stdout.trim() };
  } catch (error) {
    const { stderr = '', message } = error as { readonly stderr?: string; readonly message: string };
    return { problem: stderr.trim() || message };
  }
}

function cannotEnter(): string | null {
  if (process.getuid?.() !== 0) return 'needs root';
  return missingPrograms('mmdebstrap', 'unshare', 'pivot_root');
}

/** The exit code and the output of a script, including standard error. */
export interface Result {
  readonly code: number | null;
  readonly output: string;
}

/** A copy of a root. Changes by a script are visible to the next ones, and are gone after remove(). */
export interface Inside {
  /** The path to the changed files on this host. */
  readonly written: string;
  /** Runs a script of sh(1) as root without a network. Kills its background processes at the end. */
  run(script: string): Promise<Result>;
  /** The same, but throws with the output if the exit code is not 0. */
  must(script: string): Promise<string>;
  remove(): void;
}

export function inside(root: string): Inside {
  const work = mkdtempSync(join(tmpdir(), 'inside-'));
  const written = join(work, 'upper');
  mkdirSync(written);
  const run: Inside['run'] = (script) =>
    new Promise((resolve, reject) => {
      const child = spawn(join(import.meta.dirname, 'inside.sh'), [root, work]);
      let output = '';
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (chunk) => {
          output += chunk;
        });
      }
      child.once('error', reject);
      child.once('close', (code) => resolve({ code, output }));
      child.stdin.end(script);
    });
  return {
    written,
    run,
    async must(script) {
      const { code, output } = await run(script);
      if (code !== 0) throw new Error(`${script}\nended with ${code}:\n${output}`);
      return output;
    },
    remove: () => rmSync(work, { recursive: true, force: true }),
  };
}
