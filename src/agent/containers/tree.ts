import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { formatProblem } from '../../config/problem.ts';
import { switchConfig } from '../../lithos/commands/switch.ts';
import { loadMaster } from '../../lithos/config/master.ts';
import { patternOf } from '../../lithos/config/pattern.ts';
import { TreeBusy, type TreeClient, treeClient } from '../../lithos/tree/client.ts';
import type { TreeStatus } from '../../lithos/tree/status.ts';
import type { DirectSwitch } from '../../verwalter/render/role-job.ts';

/** The tree of this host, as far as an agent uses it. */
export type HostTree = Pick<TreeClient, 'status' | 'restart' | 'exec'>;

export interface TreeAccess extends HostTree {
  /** Never returns an earlier status. Throws if the master config cannot be used. */
  client(): TreeClient;
}

/** lithos is not set up on this host. */
export class NoMaster extends Error {}

/** Shorter than the timeout for reports, so that a hanging tree does not make the whole node unreachable. */
const answerTimeoutMs = 700;
const patientTimeoutMs = 5_000;
/** How long the last answer of a busy tree remains valid. */
const recentMs = 10_000;

/**
 * Asks the tree of this host. The master config is read until it can be used, so that an agent may start before lithos
 * is set up.
 */
export function treeOf(masterFile: string): TreeAccess {
  let path: string | null = null;
  let last: { readonly status: TreeStatus; readonly atMs: number } | null = null;
  const socket = (): string => {
    if (path === null) {
      if (!existsSync(masterFile)) throw new NoMaster(`${masterFile} does not exist`);
      const loaded = loadMaster(masterFile);
      if (loaded.kind === 'refused') throw new Error(loaded.problems.map(formatProblem).join('; '));
      path = join(loaded.master.runtimeDir, 'tree.sock');
    }
    return path;
  };
  const connected = (): TreeClient => treeClient(socket(), answerTimeoutMs);
  const client = (): TreeClient => treeClient(socket(), patientTimeoutMs);
  return {
    client,
    async status() {
      try {
        const status = await connected().status();
        last = { status, atMs: performance.now() };
        return status;
      } catch (error) {
        if (error instanceof TreeBusy && last !== null && performance.now() - last.atMs < recentMs) return last.status;
        throw error;
      }
    },
    restart: async (name, by) => client().restart(name, by),
    exec: async (name, by) => client().exec(name, by),
  };
}

/**
 * Starting `lithos switch` would be the slowest part of each step of a deployment. For a sandbox of a pattern it checks
 * only that sandbox, which is short enough for the control loop.
 */
export function directSwitch(master: string): DirectSwitch {
  return async (sandbox, file) => {
    if (patternOf(sandbox) === null) return null;
    const parts: string[] = [];
    const stream = { write: (text: string) => parts.push(text) };
    const code = await switchConfig(
      { sandbox, file, master, verbose: false, plan: false },
      { stdout: stream, stderr: stream },
    );
    return { ok: code === 0, problem: code === 0 ? '' : 'refused', output: parts.join('') };
  };
}
