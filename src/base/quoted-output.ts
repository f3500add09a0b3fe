// Marks the output of a container within a message, because only those who may read its logs may see it.

/** Agents of the preceding release hide what follows the colon. */
export const quoteStart = ': «';

export function withQuotedOutput(message: string, output: string): string {
  return output === '' ? message : `${message}${quoteStart}${output}»`;
}

/** Also drops the rest of the text, because the output may contain the closing mark, or may have been cut. */
export function withoutQuotedOutput(text: string): string {
  const start = text.indexOf(quoteStart);
  return start < 0 ? text : text.slice(0, start);
}
