// Keeps build secrets out of the output of steps.

/** Shorter texts, such as the braces of a JSON file, are not secret, and would make the output unreadable. */
const minLength = 4;

/** Output arrives in lines, so each line of a secret is masked by itself. */
export function masker(secrets: readonly Uint8Array[]): (line: string) => string {
  const parts = secrets
    .flatMap((secret) =>
      Buffer.from(secret)
        .toString()
        .split(/[\r\n]+/),
    )
    .map((line) => line.trim())
    .filter((line) => line.length >= minLength)
    .sort((a, b) => b.length - a.length);
  return (line) => parts.reduce((text, part) => text.replaceAll(part, '****'), line);
}
