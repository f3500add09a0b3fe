// Runs builds beside other work. They have the usual priority, because tests wait for them, also on a busy machine.
import { spawn } from 'node:child_process';
import { ending, root } from './run.mjs';

/** @type {Set<number>} */
const sessions = new Set();

function endSessions() {
  for (const pid of sessions) process.kill(-pid);
  sessions.clear();
}

// The signals of the terminal do not reach other sessions.
process.once('exit', endSessions);
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) {
  process.once(signal, () => {
    endSessions();
    process.kill(process.pid, signal);
  });
}

/**
 * A failure does not end this script.
 * @param {string} program
 * @param {readonly string[]} args
 * @returns {Promise<{ passed: boolean, output: string }>}
 */
export function runInBackground(program, args) {
  return new Promise((resolve) => {
    const stdio = ['ignore', 'pipe', 'pipe'];
    const child = spawn(program, args, { cwd: root, stdio, detached: true });
    // Not in the event `spawn`, which a caller that blocks and then exits would never see.
    if (child.pid !== undefined) sessions.add(child.pid);
    child.once('exit', () => sessions.delete(child.pid));
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text) => (output += text));
    child.on('error', (error) => (output += `cannot run ${program}: ${error.message}\n`));
    child.on('close', (status, signal) => {
      if (status !== 0) output += `${ending(program, args, status, signal)}\n`;
      resolve({ passed: status === 0, output });
    });
  });
}
