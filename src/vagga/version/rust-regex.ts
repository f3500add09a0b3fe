// Regexes in vagga.yaml have the syntax of Rust's regex crate, and RE2 matches them in linear time. A part that RE2 would
// read differently is translated or refused, because it would silently select other files.
import { RE2JS, RE2JSSyntaxException } from 're2js';
import { VaggaRefusal } from '../base/refusal.ts';

export interface RustRegex {
  /** Whether it matches anywhere in a text. Throws if RE2 might differ from Rust for this text. */
  matches(text: string): boolean;
  /** True only if every longer text with this prefix matches. */
  matchesWhateverFollows(text: string): boolean;
}

export type Compiled =
  { readonly kind: 'regex'; readonly regex: RustRegex } | { readonly kind: 'invalid'; readonly message: string };

class Refused extends Error {}

export function compileRustRegex(pattern: string): Compiled {
  try {
    const source = translated(pattern);
    const anywhere = RE2JS.compile(source);
    // A match that ends before the last character has used neither that character nor the end of the text.
    const beforeEnd = RE2JS.compile(`(?:${source})(?s:.)`);
    // RE2 knows the boundaries of words only in ASCII.
    const hasBoundary = source.match(/\\./gs)?.some((part) => part === '\\b' || part === '\\B') === true;
    const isInDoubt = (text: string): boolean => hasBoundary && wordBeyondAscii.test(text);
    const regex: RustRegex = {
      matches(text) {
        if (!isInDoubt(text)) return anywhere.test(text);
        const advice = 'works only for names in ASCII; write (?:^|\\W) or (?:\\W|$)';
        throw new VaggaRefusal('config', `regex ${JSON.stringify(pattern)}, for ${text}: a word boundary ${advice}`);
      },
      matchesWhateverFollows: (text) =>
        !isInDoubt(text) && beforeEnd.test(`${text}x`) && (!hasBoundary || beforeEnd.test(`${text}.`)),
    };
    return { kind: 'regex', regex };
  } catch (error) {
    if (!(error instanceof Refused || error instanceof RE2JSSyntaxException)) throw error;
    const reason = error.message.replace('error parsing regexp: ', '');
    return { kind: 'invalid', message: `regex ${JSON.stringify(pattern)}: ${reason}` };
  }
}

/** Rust has the definitions of Unicode (UTS 18, Annex C), and RE2 those of ASCII. */
const unicodeClasses: Readonly<Record<string, string>> = {
  '\\d': String.raw`\p{Nd}`,
  '\\D': String.raw`\P{Nd}`,
  '\\s': String.raw`\p{White_Space}`,
  '\\S': String.raw`\P{White_Space}`,
  '\\w': String.raw`\p{Alphabetic}\p{M}\x{200C}\x{200D}\p{Nd}\p{Pc}`,
};

const wordBeyondAscii = /[[\p{Alphabetic}\p{M}\p{Join_Control}\p{Nd}\p{Pc}]--\p{ASCII}]/v;

const escaped = String.raw`\\[pPxuU]\{[^}]*\}|\\u[\da-fA-F]{4}|\\U[\da-fA-F]{8}|\\.`;
const namedClass = String.raw`\[:\^?[a-z]+:\]`;
const repetition = String.raw`\{(?:0|[1-9]\d*)(?:,(?:0|[1-9]\d*)?)?\}`;
const wholeClass = String.raw`\[\^?\]?(?:${namedClass}|\\.|[^\]\\[]|(?!${namedClass})\[)*\]`;

function translated(pattern: string): string {
  const isExtended = /^\(\?[a-zA-Z]*x[a-zA-Z]*\)/.test(pattern);
  const source = isExtended ? pattern.replace('x', '').replace(/^\(\?\)/, '') : pattern;
  const ignored = isExtended ? String.raw`|\s|#[^\n]*` : '';
  const parts = new RegExp(
    String.raw`${escaped}|${wholeClass}|${repetition}|\{|\(\?(?:<?[=!]|[a-zA-Z-]*x)${ignored}`,
    'gsu',
  );
  return source.replace(parts, (part) => {
    if (part === '\\W') return `[^${unicodeClasses['\\w']}]`;
    if (part.startsWith('\\')) return part in unicodeClasses ? `[${unicodeClasses[part]}]` : checkedEscape(part);
    if (part.startsWith('[')) return translatedClass(part, isExtended);
    if (part === '{') throw new Refused('a { that repeats nothing; write \\{');
    if (part.startsWith('{')) return part;
    if (!part.startsWith('(')) return '';
    throw new Refused(
      part.endsWith('x')
        ? 'the flag x works only as (?x) at the start'
        : 'look-around, which these regexes do not have',
    );
  });
}

function translatedClass(text: string, isExtended: boolean): string {
  const parts = new RegExp(String.raw`${escaped}|${namedClass}|\[|&&|--|~~|^\^?\]-.${isExtended ? '|\\s' : ''}`, 'gsu');
  const members = text.slice(1, -1).replace(parts, (part) => {
    if (part === '\\W') throw new Refused('\\W in a class; write (?:\\W|[…])');
    if (part.startsWith('\\')) return unicodeClasses[part] ?? checkedEscape(part);
    if (part.startsWith('[:')) return part;
    throw new Refused(
      `${JSON.stringify(part)} in a class; classes have no nesting and no operations, so list their characters, with \\ before this one`,
    );
  });
  return `[${members}]`;
}

function checkedEscape(text: string): string {
  if (/^\\[<>]/.test(text)) throw new Refused(`${text}, a word boundary; write (?:^|\\W) or (?:\\W|$)`);
  if (/^\\\d/.test(text)) throw new Refused('a reference to a group, which these regexes do not have');
  if (/^\\[uU]./.test(text)) return `\\x{${text.slice(2).replace(/[{}]/g, '')}}`;
  if (/^\\[QE]/.test(text)) throw new Refused(`${text}; write \\ before each special character`);
  return text;
}
