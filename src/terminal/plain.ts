/** Keeps a text on one line. It also replaces the line ends and tabs that guard.ts leaves. */
export function plain(line: string): string {
  return line.replace(/\p{Cc}/gu, ' ');
}

export function plainText(lines: readonly string[]): string {
  return lines
    .flatMap((line) => line.split('\n'))
    .map((line) => `${plain(line)}\n`)
    .join('');
}
