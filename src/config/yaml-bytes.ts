import { decodeText, encodingOf } from '../base/decode-text.ts';
import { firstNonUtf8Line } from '../base/text-file.ts';
import type { Position } from './problem.ts';

export interface Undecodable {
  readonly position: Position;
  readonly message: string;
}

/** Returns the text of a YAML file with plain line ends. */
export function decodeYaml(bytes: Uint8Array): string | Undecodable {
  const start = { line: 1, column: 1 };
  if (decodeText(bytes.subarray(0, 4)).slice(0, 2).includes('\0'))
    return {
      position: start,
      message: 'UTF-32, binary data, or UTF-16 without a byte order mark; expected UTF-8 text',
    };
  try {
    return decodeText(bytes, { fatal: true }).replace(/\r\n?/g, '\n');
  } catch {
    return encodingOf(bytes) === 'utf-8'
      ? { position: { line: firstNonUtf8Line(bytes), column: 1 }, message: 'not UTF-8 text' }
      : { position: start, message: 'damaged UTF-16 text' };
  }
}
