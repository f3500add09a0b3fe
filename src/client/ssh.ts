import { spawn } from 'node:child_process';
import { Duplex } from 'node:stream';
import { UsageError } from './exits.ts';

/** Runs `stellwerk receive` on the host. Returns its standard input and output; destroying the stream ends ssh. */
export function sshStream(target: string, words: readonly string[] = [], identity?: string): Duplex {
  const options = ['-T', '-o', 'ServerAliveInterval=10', '-o', 'ConnectTimeout=10'];
  if (identity !== undefined) options.push('-i', identity);
  // Ctrl-C reaches ssh as well, but the command may still need the connection. ssh leaves an ignored signal ignored.
  const script = 'command -v ssh >/dev/null || exit 126; trap "" INT; exec ssh "$@"';
  const ssh = spawn('/bin/sh', ['-c', script, 'sh', ...options, target, 'stellwerk', 'receive', ...words], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const stream = new Duplex({
    read: () => void ssh.stdout.resume(),
    write: (chunk, _encoding, done) => void ssh.stdin.write(chunk, () => done()),
    final: (done) => void ssh.stdin.end(() => done()),
    destroy(error, done) {
      ssh.kill();
      ssh.stdin.destroy();
      ssh.stdout.destroy();
      done(error);
    },
  });
  // Until the login is complete, ssh may be prompting at the terminal.
  const interrupt = (): void => {
    stream.destroy();
    if (process.listenerCount('SIGINT') === 0) process.kill(process.pid, 'SIGINT');
  };
  process.prependOnceListener('SIGINT', interrupt);
  for (const event of ['data', 'close']) ssh.stdout.once(event, () => process.off('SIGINT', interrupt));
  ssh.stdout.on('data', (chunk) => stream.push(chunk) || ssh.stdout.pause());
  // The exit status explains more than a broken pipe.
  ssh.stdin.on('error', () => {});
  ssh.on('error', (error) => stream.destroy(error));
  ssh.on('close', (code, signal) =>
    stream.destroy(
      code === 126
        ? new UsageError('ssh cannot be started; install the package openssh-client')
        : new Error(`ssh has ended with ${signal ?? `status ${code}`}`),
    ),
  );
  return stream;
}
