import { firstNonUtf8Line } from '../base/text-file.ts';
import type { Position } from './problem.ts';

export interface Undecodable {
  readonly position: Position;
  readonly message: string;
}

/**
 * Returns the text of a YAML file with plain line ends. A byte order mark, or a zero byte next to the first letter, marks
 * UTF-16 (YAML 1.2.2, 5.2).
 */
export function decodeYaml(bytes: Uint8Array): string | Undecodable {
  const [first = 1, second = 1, third = 1, fourth = 1] = bytes;
  const start = { line: 1, column: 1 };
  if (
    (first === 0 && second === 0) ||
    (second === 0 && third === 0 && fourth === 0) ||
    (first === 0xff && third === 0 && fourth === 0)
  ) {
    return { position: start, message: 'UTF-32 or binary data; expected UTF-8 text' };
  }
  const encoding =
    (first === 0xff && second === 0xfe) || second === 0
      ? 'utf-16le'
      : (first === 0xfe && second === 0xff) || first === 0
        ? 'utf-16be'
        : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replace(/\r\n?/g, '\n');
  } catch {
    return encoding === 'utf-8'
      ? { position: { line: firstNonUtf8Line(bytes), column: 1 }, message: 'not UTF-8 text' }
      : { position: start, message: 'damaged UTF-16 text' };
  }
}
