import { wrapped } from '../../../base/command-notes.ts';

/** Generates man(7) source. All escaping happens here. */

const characters: Readonly<Record<string, string>> = {
  '\\': '\\e',
  // Plain ASCII, so that options and paths can be copied from the terminal.
  '-': '\\-',
  "'": '\\(aq',
  '`': '\\(ga',
  '^': '\\(ha',
  '~': '\\(ti',
  '’': '\\(cq',
  '“': '\\(lq',
  '”': '\\(rq',
  '…': '...',
  '→': '\\(->',
};

export function escaped(text: string): string {
  return text.replace(/[\\\-'`^~]|[^\n -~]/g, (sign) => {
    const known = characters[sign];
    return known ?? `\\[u${(sign.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}]`;
  });
}

/** A line of text. If it starts with a dot, it must be escaped, because it would be a request. */
function line(text: string): string {
  return text.startsWith('.') ? `\\&${text}` : text;
}

function quoted(text: string): string {
  return `"${escaped(text).replaceAll('"', '\\(dq')}"`;
}

export interface Heading {
  readonly title: string;
  readonly section: number;
  /** YYYY-MM-DD */
  readonly date: string;
  readonly source: string;
  readonly manual: string;
}

/** Disables hyphenation, so that names of commands and options are not split. */
export function heading({ title, section, date, source, manual }: Heading): string {
  return `.TH ${quoted(title.toUpperCase())} ${section} "${date}" ${quoted(source)} ${quoted(manual)}\n.nh\n.ad l\n`;
}

export function section(title: string): string {
  return `.SH ${quoted(title)}\n`;
}
export function subsection(title: string): string {
  return `.SS ${quoted(title)}\n`;
}

const sourceWidth = 78;

export function paragraph(text: string): string {
  return wrapped(escaped(text), sourceWidth)
    .map((each) => `${line(each)}\n`)
    .join('');
}
export const nextParagraph = '.PP\n';

/** A bold term with its description. */
export function entry(term: string, about: string): string {
  return `.TP\n\\fB${escaped(term)}\\fR\n${about === '' ? '\\&\n' : paragraph(about)}`;
}

/** An indented command line with its description. */
export function example(command: string, about: string): string {
  return `${paragraph(about)}.PP\n.RS 4\n.nf\n${line(escaped(command))}\n.fi\n.RE\n`;
}

/** The bold name followed by the plain arguments. */
export function synopsis(name: string, words: string): string {
  return `\\fB${escaped(name)}\\fR${words === '' ? '' : ` ${escaped(words)}`}\n`;
}
