import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dirname } from 'node:path';
import { nativeFile } from '../../native/load.ts';

const limitMs = 120_000;

/** Runs the `check` of a share on a complete tree. Returns why it failed, or null. */
export async function runCheck(words: readonly string[], tree: string): Promise<string | null> {
  if (words.length === 0) return null;
  const child = spawn(
    nativeFile('read-only'),
    words.map((word) => word.replaceAll('@{path}', () => tree)),
    {
      cwd: tree,
      env: { PATH: `${process.env.PATH ?? '/usr/bin:/bin'}:${dirname(process.execPath)}` },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
      timeout: limitMs,
      killSignal: 'SIGKILL',
    },
  );
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output = (output + text).slice(-4_000);
    });
    // A daemon that the check has started would keep the pipe open.
    child.once('exit', () => setTimeout(() => stream.destroy(), 1_000).unref());
  }
  child.once('exit', () => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
    } catch {
      // The check has left no process behind.
    }
  });
  const [code, signal] = await once(child, 'close');
  if (code === 0) return null;
  const end = child.killed ? `took more than ${limitMs / 1000} s` : `ended with ${signal ?? `exit code ${code}`}`;
  const lines = output.replaceAll(tree, '.').trim().split('\n').slice(-5).join(' | ').slice(-1_000);
  return `check ${end}${lines === '' ? '' : `: ${lines}`}`;
}
