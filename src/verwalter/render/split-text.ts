export interface TextPart {
  readonly name: string;
  readonly text: string;
}

/**
 * Splits a text at header lines and drops them. `section` matches a header and captures the part's name in group 1. On
 * error, returns only a problem with the line number.
 */
export function splitText(
  text: string,
  section: RegExp,
  validate: RegExp,
): readonly TextPart[] | { readonly problem: string } {
  const parts: { name: string; lines: string[] }[] = [];
  const seen = new Set<string>();
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  for (const [index, line] of lines.entries()) {
    const at = `line ${index + 1}`;
    const name = section.exec(line)?.[1];
    if (name === undefined) {
      const part = parts.at(-1);
      if (part !== undefined) part.lines.push(line);
      else if (line.trim() !== '') return { problem: `${at}: a text before the first header` };
      continue;
    }
    // The name becomes part of a path. Whatever the pattern allows, it must not escape its folder or be hidden.
    if (!validate.test(name) || name === '' || name.startsWith('.') || /[/\0]/.test(name)) {
      return { problem: `${at}: ${JSON.stringify(name)} is not a valid name (see validate)` };
    }
    if (seen.has(name)) return { problem: `${at}: ${name} is there twice` };
    seen.add(name);
    parts.push({ name, lines: [] });
  }
  return parts.map((part) => ({ name: part.name, text: part.lines.map((line) => `${line}\n`).join('') }));
}
