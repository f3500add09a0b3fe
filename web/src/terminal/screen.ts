/** Scrollback limit. More slows the page down. */
const maxLetters = 200_000;

/**
 * Appends output to the terminal text. Handles line feed, carriage return and backspace. Drops other control sequences,
 * because the terminal type is `dumb`.
 */
export function shown(text: string, output: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is removed
  const plain = output.replace(/\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[@-Z\\-_])/g, '');
  const lineStart = text.lastIndexOf('\n') + 1;
  const done = [text.slice(0, lineStart)];
  let line = text.slice(lineStart);
  let column = line.length;
  for (const letter of plain) {
    if (letter === '\n') {
      done.push(line, '\n');
      line = '';
      column = 0;
    } else if (letter === '\r') column = 0;
    else if (letter === '\b') column = Math.max(0, column - 1);
    else if (letter === '\t' || letter >= ' ') {
      line = line.slice(0, column) + letter + line.slice(column + letter.length);
      column += letter.length;
    }
  }
  return (done.join('') + line).slice(-maxLetters);
}
