/**
 * The text of a file that people edit. Windows programs mark UTF-8 and UTF-16 with a byte order mark, which is not a part
 * of the text. Invalid bytes become U+FFFD, or throw a TypeError with `fatal`.
 */
export function decodeText(bytes: Uint8Array, { fatal = false } = {}): string {
  return new TextDecoder(encodingOf(bytes), { fatal }).decode(bytes);
}

/** Only a byte order mark makes a text UTF-16. */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  return first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}
