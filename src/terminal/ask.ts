import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';

/** Reads a line from the terminal, hidden unless `echo` is set. Rejects on Ctrl-C and Ctrl-D. */
export function askLine(question: string, echo: boolean): Promise<string> {
  // The cursor movements of readline arrive here as bytes, which the guard of standard error lets pass.
  const output = new Writable({
    write(bytes, _encoding, done) {
      if (echo) process.stderr.write(bytes);
      done();
    },
  });
  const lines = createInterface({
    input: process.stdin,
    output: Object.assign(output, { columns: process.stderr.columns }),
    terminal: true,
  });
  // Prompt only after the terminal's echo is disabled.
  process.stderr.write(question);
  return new Promise((resolve, reject) => {
    lines.once('line', (line) => {
      lines.removeAllListeners('close');
      lines.close();
      if (!echo) process.stderr.write('\n');
      resolve(line.trim());
    });
    lines.once('close', () => {
      process.stderr.write('\n');
      reject(new Error('nothing was changed'));
    });
  });
}

/** Whether a person can see a question and answer it. */
export function canAsk(): boolean {
  return process.stdin.isTTY === true && process.stderr.isTTY === true;
}

/** Rejects unless the answer is yes. A script cannot answer, so it is refused. */
export async function confirm(question: string): Promise<void> {
  if (!canAsk())
    throw new Error(
      `nothing was changed: there is no terminal for the question "${question}". To answer yes, add --yes.`,
    );
  if (!/^y(?:es)?$/i.test(await askLine(`${question} [y/N] `, true))) throw new Error('nothing was changed');
}
