import type { Mark, Text } from './text.ts';

export type Words =
  /** `operator`: the shell operator at which Compose stops reading. */
  { readonly words: readonly Text[]; readonly operator: string | null } | { readonly problem: string };

const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t' };

/** Splits a command into words as Compose does. No shell runs, so `$(…)` and backticks only keep a word together. */
export function splitWords({ value, marks }: Text): Words {
  const words: Text[] = [];
  let word: { value: string; marks: Mark[]; source?: Mark } | null = null;
  let quote: string | null = null;
  let group: string | null = null;

  const add = (letters: string, at: number): void => {
    word ??= { value: '', marks: [] };
    const source = letters === '' ? undefined : marks.find(({ start, end }) => start <= at && at < end);
    if (source !== undefined) {
      const start = source === word.source ? word.marks.pop()!.start : word.value.length;
      word.marks.push({ start, end: word.value.length + letters.length, name: source.name });
      word.source = source;
    }
    word.value += letters;
  };
  const current = (): string => word?.value ?? '';
  const finish = (): void => {
    if (word !== null) words.push({ value: word.value, marks: word.marks });
    word = null;
  };

  for (let at = 0; at < value.length; at++) {
    const letter = value[at]!;
    const isBare = quote === null && group === null;
    if (letter === '\\' && quote !== "'" && group !== '`') {
      if (++at === value.length) return { problem: 'it ends with a backslash' };
      add(escapes[value[at]!] ?? value[at]!, at);
    } else if (isBare && ' \t\r\n'.includes(letter)) finish();
    else if (isBare && ';&|<>'.includes(letter)) {
      if (letter !== '>' || !/^\d+$/.test(current())) finish();
      return { words, operator: letter };
    } else if (group !== ')' && (letter === '"' || letter === "'") && (quote ?? letter) === letter) {
      quote = quote === null ? letter : null;
      add('', at);
    } else {
      if (quote === null && letter === group) group = null;
      else if (isBare && letter === '`') group = letter;
      else if (isBare && letter === '(' && current().endsWith('$')) group = ')';
      else if (quote === null && group !== '`' && '()'.includes(letter))
        return { problem: 'a parenthesis is not in quotes' };
      add(letter, at);
    }
  }
  if (quote !== null || group !== null) return { problem: `a closing ${quote ?? group} is missing` };
  finish();
  return { words, operator: null };
}
