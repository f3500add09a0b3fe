/** A terminal would obey control characters. */
export function plain(line: string): string {
  return line.replace(/\p{Cc}/gu, ' ');
}

export function plainText(lines: readonly string[]): string {
  return lines
    .flatMap((line) => line.split('\n'))
    .map((line) => `${plain(line)}\n`)
    .join('');
}
