/** A letter has up to four bytes. */
const piece = /[\s\S]{1,1000}/gu;
const flush = '\x04';

/**
 * The kernel's line editing drops what exceeds 4095 bytes of a line (termios(3)). Within a line, Ctrl-D passes the text so
 * far on to the program, and is not part of the input.
 */
export function inPieces(text: string): readonly string[] {
  return (text.match(piece) ?? []).map((each) => (each.endsWith('\n') ? each : each + flush));
}
