import { readTextFile } from '../../../../base/text-file.ts';

/** Reads a passphrase: from the terminal, without showing it, or the first line of standard input. */
export async function askPassphrase(prompt: string, repeat: boolean): Promise<string> {
  const { stdin } = process;
  if (!stdin.isTTY) {
    const [line = ''] = readTextFile(0).split(/\r?\n/);
    if (line === '') throw new Error('standard input has no passphrase in its first line');
    return line;
  }
  const first = await askHidden(prompt);
  if (first === '') throw new Error('an empty passphrase protects nothing');
  if (repeat && (await askHidden('Again: ')) !== first) throw new Error('the two passphrases differ');
  return first;
}

export function askHidden(prompt: string): Promise<string> {
  const { stdin, stderr } = process;
  return new Promise((resolve, reject) => {
    let text = '';
    const end = (settle: () => void): void => {
      stdin.setRawMode(false);
      stdin.pause();
      stdin.off('data', take);
      stderr.write('\n');
      settle();
    };
    const take = (chunk: Buffer): void => {
      for (const character of chunk.toString()) {
        if (character === '\r' || character === '\n') {
          end(() => resolve(text));
          return;
        }
        // Ctrl-C and Ctrl-D.
        if (character === '\u0003' || character === '\u0004') {
          end(() => reject(new Error('interrupted')));
          return;
        }
        text = character === '\u007f' ? text.slice(0, -1) : text + character;
      }
    };
    stderr.write(prompt);
    stdin.setRawMode(true);
    stdin.resume();
    stdin.on('data', take);
  });
}
