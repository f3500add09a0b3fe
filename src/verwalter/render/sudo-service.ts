import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import type { CommandOptions, CommandResult } from './process.ts';

/**
 * stellwerk-sudo@.service runs sudo(8) on behalf of the agent. The agent's hardened unit implies no_new_privs, under
 * which sudo does not work. The service runs as the agent's user, so only sudoers(5) determines what it may do.
 *
 * Request: the working directory, the program and its arguments, each terminated by NUL. Response: the output, a NUL
 * and the exit code.
 */
const socketPath = '/run/stellwerk/sudo.sock';

/** True if children of this process cannot use sudo. */
export function needsSudoService(status = readFileSync('/proc/self/status', 'utf8')): boolean {
  return /^NoNewPrivs:\s*1$/m.test(status);
}

/** Enough to diagnose a failed command. */
const maxOutputBytes = 64 * 1024;

/** Runs the arguments with `sudo -n`. sudo sets the environment. */
export function runBySudoService(
  words: readonly string[],
  { cwd, timeoutMs, signal }: Pick<CommandOptions, 'cwd' | 'timeoutMs' | 'signal'>,
  path = socketPath,
): Promise<CommandResult> {
  return new Promise((resolve) => {
    let said = Buffer.alloc(0);
    let ended = '';
    const socket = connect(path);
    // The service has its own timeout, so systemd eventually stops an abandoned command.
    const leave = (why: string): void => {
      ended ||= why;
      socket.destroy();
    };
    const timer = setTimeout(() => leave(`timed out after ${timeoutMs} ms`), timeoutMs);
    const onAbort = (): void => leave('given up: verwalter stops');
    signal?.addEventListener('abort', onAbort, { once: true });
    socket.on('connect', () => socket.end([cwd, ...words, ''].join('\0')));
    socket.on('data', (chunk) => {
      said = Buffer.concat([said, chunk]).subarray(-maxOutputBytes);
    });
    socket.on('error', (error) => {
      ended ||= `cannot start: ${error.message}; sudo is run by stellwerk-sudo.socket (systemctl start stellwerk-sudo.socket)`;
    });
    socket.on('close', () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
      const end = said.lastIndexOf(0);
      const code = end === -1 ? '' : said.subarray(end + 1).toString();
      const output = said.subarray(0, end === -1 ? undefined : end).toString();
      const problem = ended || (code === '0' ? '' : code === '' ? 'ended without an exit code' : `exit code ${code}`);
      resolve({ ok: problem === '', problem, output });
    });
    if (signal?.aborted === true) onAbort();
  });
}
