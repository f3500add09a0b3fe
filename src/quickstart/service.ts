import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { errorText } from '../base/error-text.ts';

export interface ServiceOptions {
  readonly name: string;
  readonly argv: readonly [string, ...string[]];
  readonly env: Readonly<Record<string, string>>;
  readonly logFile: string;
  readonly pidFile: string;
  /** As systemd's RestartSec: how long it stays down after it was killed. */
  readonly restartDelayMs: number;
  readonly say: (line: string) => void;
  /** Called with the reason if the start fails. The start is retried after the delay. */
  readonly problem: (line: string) => void;
}

/** A minimal service manager for one daemon: starts it, restarts it when it dies, and stops it. */
export interface Service {
  readonly name: string;
  readonly logFile: string;
  pid(): number | null;
  /** Sends SIGKILL. With `hold`, the restart waits for `startAgain` instead of the delay. */
  kill(hold: boolean): void;
  startAgain(): void;
  stop(): Promise<void>;
}

export function startService(options: ServiceOptions): Service {
  let child: ChildProcess | null = null;
  let timer: NodeJS.Timeout | null = null;
  let held = false;
  let stopping = false;

  const start = (): void => {
    try {
      launch();
    } catch (error) {
      options.problem(`${options.name}: cannot start: ${errorText(error)}`);
      if (!stopping) timer = setTimeout(start, options.restartDelayMs);
    }
  };

  const launch = (): void => {
    timer = null;
    const log = openSync(options.logFile, 'a', 0o640);
    const [program, ...args] = options.argv;
    // Use a separate process group so that Ctrl-C reaches only the launcher, which stops the programs in order.
    const started = spawn(program, args, { stdio: ['ignore', log, log], env: options.env, detached: true });
    closeSync(log);
    child = started;
    started.once('error', (error) => options.problem(`${options.name}: cannot start: ${error.message}`));
    started.once('exit', (code, signal) => {
      child = null;
      rmSync(options.pidFile, { force: true });
      if (stopping) return;
      const end = signal === null ? `exited with ${code}` : `was killed by ${signal}`;
      if (held) return;
      options.say(
        `${options.name} ${end}; starts again in ${options.restartDelayMs / 1000} s (log: ${options.logFile})`,
      );
      timer = setTimeout(start, options.restartDelayMs);
    });
    // Do this last, so that the program is still tracked if a full disk makes the write fail.
    writePid(options, started.pid);
  };
  start();

  return {
    name: options.name,
    logFile: options.logFile,
    pid: () => child?.pid ?? null,
    kill(hold) {
      held = hold;
      child?.kill('SIGKILL');
    },
    startAgain() {
      held = false;
      if (child === null && timer === null) start();
    },
    stop() {
      stopping = true;
      if (timer !== null) clearTimeout(timer);
      const running = child;
      if (running === null) return Promise.resolve();
      return new Promise((resolve) => {
        // A tree waits for the kill-timeout of its containers. After this deadline it is considered hung.
        const deadline = setTimeout(() => running.kill('SIGKILL'), 20_000);
        running.once('exit', () => {
          clearTimeout(deadline);
          resolve();
        });
        running.kill('SIGTERM');
      });
    },
  };
}

function writePid({ pidFile, name, problem }: ServiceOptions, pid: number | undefined): void {
  if (pid === undefined) return;
  try {
    writeFileSync(pidFile, `${pid}\n`);
  } catch (error) {
    problem(`${name}: ${pidFile}: ${errorText(error)}`);
  }
}
