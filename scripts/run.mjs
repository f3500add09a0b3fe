// Runs other programs for the build scripts. A failure ends the script and its other programs, with a message.
import { spawn, spawnSync } from 'node:child_process';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root = dirname(dirname(fileURLToPath(import.meta.url)));

const running = new Set();

export function fail(message) {
  process.stderr.write(`stellwerk: ${message}\n`);
  for (const child of running) child.kill();
  process.exit(1);
}

/** Runs a program to its end, and exits with a message if it fails. `quiet`: shows the output only after a failure. */
export function run(program, args, { quiet = false, ...options } = {}) {
  const stdio = quiet ? ['ignore', 'pipe', 'pipe'] : 'inherit';
  const result = spawnSync(program, args, { cwd: root, stdio, encoding: 'utf8', ...options });
  if (result.error) fail(`cannot run ${program}: ${result.error.message}`);
  if (result.status !== 0) {
    if (quiet) process.stderr.write(`${result.stdout ?? ''}${result.stderr ?? ''}`);
    fail(ending(program, args, result.status, result.signal));
  }
}

/**
 * Like run() with `quiet`, but several programs can run at the same time. `inherit`: descriptors that the program gets
 * from number 3 on.
 */
export function runQuietly(program, args, { inherit = [], ...options } = {}) {
  return new Promise((resolve) => {
    const child = spawn(program, args, { cwd: root, ...options, stdio: ['ignore', 'pipe', 'pipe', ...inherit] });
    running.add(child);
    const output = [];
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes) => output.push(bytes));
    child.on('error', (error) => fail(`cannot run ${program}: ${error.message}`));
    child.on('close', (status, signal) => {
      running.delete(child);
      if (status === 0) return resolve();
      process.stderr.write(Buffer.concat(output));
      fail(ending(program, args, status, signal));
    });
  });
}

export function ending(program, args, status, signal) {
  return `${program} ${args.join(' ')} ended with ${signal ?? `exit code ${status}`}`;
}

export function succeeds(program, args, stdio = 'ignore') {
  return spawnSync(program, args, { cwd: root, stdio }).status === 0;
}
