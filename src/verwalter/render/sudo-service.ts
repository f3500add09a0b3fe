import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import type { CommandOptions, CommandResult } from './process.ts';

/**
 * stellwerk-sudo@.service, which runs sudo(8) for an agent that cannot: a hardened unit implies no_new_privs, under which
 * sudo refuses to work. The service is of the agent's user too, so sudoers(5) alone says what it may do.
 *
 * There go: the working directory, the program and its arguments, each ended by a NUL. Back come the output, a NUL and
 * the exit code.
 */
const socketPath = '/run/stellwerk/sudo.sock';

/** Whether sudo cannot work below this process. */
export function needsSudoService(status = readFileSync('/proc/self/status', 'utf8')): boolean {
  return /^NoNewPrivs:\s*1$/m.test(status);
}

/** Output is for a person who looks why a command failed. */
const mostOutputBytes = 64 * 1024;

/** Runs the words after `sudo -n`. The environment is sudo's to make. */
export function runBySudoService(
  words: readonly string[],
  { cwd, timeoutMs, signal }: Pick<CommandOptions, 'cwd' | 'timeoutMs' | 'signal'>,
  path = socketPath,
): Promise<CommandResult> {
  return new Promise((resolve) => {
    let said = Buffer.alloc(0);
    let ended = '';
    const socket = connect(path);
    // The service has a limit of its own, by which systemd ends what this side has given up.
    const leave = (why: string): void => {
      ended ||= why;
      socket.destroy();
    };
    const timer = setTimeout(() => leave(`no end after ${timeoutMs} ms`), timeoutMs);
    const onAbort = (): void => leave('given up: verwalter stops');
    signal?.addEventListener('abort', onAbort, { once: true });
    socket.on('connect', () => socket.end([cwd, ...words, ''].join('\0')));
    socket.on('data', (chunk) => {
      said = Buffer.concat([said, chunk]).subarray(-mostOutputBytes);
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
