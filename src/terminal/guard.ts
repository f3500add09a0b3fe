// Keeps a terminal from obeying text that comes from a cluster, whichever code prints it.

export interface Output {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

type Write = (chunk: unknown, ...rest: readonly unknown[]) => boolean;

/** Leaves line ends and tabs. JSON keeps its meaning: it can have only the characters from DEL on, and they are escaped. */
export function withoutControls(text: string): string {
  return text.replace(/[^\P{Cc}\n\t]/gu, (sign) => (sign < ' ' ? ' ' : `\\u00${sign.charCodeAt(0).toString(16)}`));
}

/** Cleans all text that the stream gets from now on. Bytes pass, because they are a dump or the output of a program. */
export function guard(stream: NodeJS.WritableStream): void {
  const raw = stream.write.bind(stream) as Write;
  const write: Write = (chunk, ...rest) => raw(typeof chunk === 'string' ? withoutControls(chunk) : chunk, ...rest);
  stream.write = Object.assign(write, { raw });
}

/** For our own colours and cursor movements. The caller must clean the text between them. */
export function writeRaw(stream: Output, text: string): void {
  const { raw } = stream.write as { readonly raw?: Write };
  if (raw === undefined) stream.write(text);
  else raw(text);
}
