/** Cuts text to `width` characters, including an ellipsis. At least one character of the text remains. */
export function shortened(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, Math.max(1, width - 1))}…`;
}
