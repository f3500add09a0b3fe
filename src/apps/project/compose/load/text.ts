/** A range of a text that came from a variable. */
export interface Mark {
  readonly start: number;
  readonly end: number;
  readonly name: string;
}

/** A string that remembers which of its parts came from variables, because these may be secrets. */
export interface Text {
  readonly value: string;
  /** Sorted, not empty and not overlapping. */
  readonly marks: readonly Mark[];
}

export function literal(value: string): Text {
  return { value, marks: [] };
}

export function variableText(name: string, value: string): Text {
  return { value, marks: value === '' ? [] : [{ start: 0, end: value.length, name }] };
}

export function joinTexts(texts: readonly Text[]): Text {
  let value = '';
  const marks: Mark[] = [];
  for (const text of texts) {
    for (const { start, end, name } of text.marks) {
      marks.push({ start: start + value.length, end: end + value.length, name });
    }
    value += text.value;
  }
  return { value, marks };
}

export function sliceText(text: Text, from: number, to = text.value.length): Text {
  const marks = text.marks
    .map(({ start, end, name }) => ({ start: Math.max(start, from) - from, end: Math.min(end, to) - from, name }))
    .filter(({ start, end }) => start < end);
  return { value: text.value.slice(from, to), marks };
}

export function splitText(text: Text, separator: string): Text[] {
  let start = 0;
  return text.value.split(separator).map((part) => {
    const piece = sliceText(text, start, start + part.length);
    start += part.length + separator.length;
    return piece;
  });
}

/** Splits at the first separator. The second part is null if there is none. */
export function cutText(text: Text, separator: string): readonly [Text, Text | null] {
  const at = text.value.indexOf(separator);
  return at === -1 ? [text, null] : [sliceText(text, 0, at), sliceText(text, at + separator.length)];
}

/** Returns a value that was derived from a text. If a variable reaches into the changed part, it marks all of that part. */
export function rewriteText(text: Text, value: string): Text {
  if (text.marks.length === 0) return literal(value);
  const old = text.value;
  let same = 0;
  while (same < Math.min(old.length, value.length) && old.at(-1 - same) === value.at(-1 - same)) same++;
  const changed = text.marks.findLast(({ start }) => start < old.length - same);
  const kept = sliceText(text, Math.max(old.length - same, changed?.end ?? 0));
  const head = value.slice(0, value.length - kept.value.length);
  return joinTexts([changed === undefined ? literal(head) : variableText(changed.name, head), kept]);
}

/** Returns the text with `${NAME}` in place of each part from a variable. */
export function masked({ value, marks }: Text): string {
  let result = '';
  let at = 0;
  for (const { start, end, name } of marks) {
    result += `${value.slice(at, start)}\${${name}}`;
    at = end;
  }
  return result + value.slice(at);
}
