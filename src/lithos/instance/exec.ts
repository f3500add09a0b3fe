import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import type { MasterConfig } from '../config/master-config.ts';
import { loadSandbox } from '../config/sandbox.ts';
import type { TreeLog } from '../logs/tree-log.ts';
import { checkSender } from './check-sender.ts';
import { knotProgram } from './knots.ts';
import { encodeSecrets, type PlainSecrets } from './secret-entries.ts';

/** The information needed to run an additional program in a running container. */
export interface ExecTarget {
  readonly sandbox: string;
  /** The plan of its knot. */
  readonly plan: string;
  readonly knotPid: number;
  readonly knotStartTime: number;
  readonly secrets: PlainSecrets;
}

export interface ExecRefusal {
  readonly status: number;
  readonly error: string;
}

export interface Execs {
  /**
   * Hands the connection to a new process, which runs a program in the container (native/knot/session.hpp). The tree
   * takes no further part in the session.
   */
  open(name: string, by: string, socket: Socket): ExecRefusal | null;
  /** Checks do not count. */
  hasSession(name: string): boolean;
}

export interface ExecsOptions {
  readonly master: Pick<MasterConfig, 'sandboxesDir'>;
  readonly log: Pick<TreeLog, 'info' | 'warn'>;
  readonly entranceOf: (name: string) => ExecTarget | { readonly refusal: string };
}

/** Each costs about 1 MiB of memory outside of the container. */
const maxAtOnce = 32;
/**
 * Checks have a limit of their own, so that they neither exclude people nor the checks of other containers. The session
 * of the last check may still be ending when the next one starts.
 */
const maxChecksPerContainer = 2;

export function execs({ master, log, entranceOf }: ExecsOptions): Execs {
  /** By pid. `checked` is the container of a check, or null for another session. */
  const running = new Map<number, { readonly name: string; readonly checked: string | null }>();

  return {
    hasSession: (name) => [...running.values()].some((each) => each.name === name && each.checked === null),
    open(name, by, socket) {
      const target = entranceOf(name);
      if ('refusal' in target) return { status: 404, error: target.refusal };
      // Checks repeat every few seconds, so they are not logged. The agent reports their failures.
      const checked = by === checkSender ? name : null;
      const refused = refusedBySandbox(join(master.sandboxesDir, `${target.sandbox}.yaml`));
      if (refused !== null) {
        if (checked === null) log.warn(`${name}: exec for ${by} refused: ${refused}`);
        return { status: 403, error: refused };
      }
      const [max, what] = checked === null ? [maxAtOnce, 'exec sessions'] : [maxChecksPerContainer, 'checks'];
      const open = [...running.values()].filter((each) => each.checked === checked).length;
      if (open >= max) return { status: 503, error: `${max} ${what} are already open` };
      const { plan, knotPid, knotStartTime, secrets } = target;
      const helper = spawn(knotProgram(), ['--exec', plan, `${knotPid}`, `${knotStartTime}`], {
        detached: true,
        stdio: [socket, 'ignore', 'ignore', 'pipe'],
        env: {},
        cwd: '/',
      });
      helper.on('error', (error) => log.warn(`${name}: exec: ${error.message}`));
      const { pid } = helper;
      if (pid === undefined)
        return { status: 503, error: 'no process can be started (processes or files at their limit?)' };
      running.set(pid, { name, checked });
      helper.once('exit', () => running.delete(pid));
      const environment = helper.stdio[3] as Writable;
      environment.on('error', () => {});
      // The files are already in the container. A person's arguments stay as they were typed.
      environment.end(encodeSecrets({ ...secrets, words: checked === null ? [] : secrets.words, files: [] }));
      // The helper has its own copy of the descriptor.
      socket.destroy();
      if (checked === null) log.info(`${name}: exec, requested by ${by}`);
      return null;
    },
  };
}

/** The file is read each time: a right that the operator withdraws must not last until the next reload. */
function refusedBySandbox(file: string): string | null {
  const loaded = loadSandbox(file);
  if (loaded.kind === 'refused') return `${loaded.file} has mistakes`;
  return loaded.value.allowExec ? null : `${loaded.file} does not allow it (allow-exec: true)`;
}
