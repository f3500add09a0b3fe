// Splits an SQL script as psql and mysql do. Text is in Latin-1, so that each byte stays as it is.

export type Dialect = 'postgres' | 'mysql';

export interface Piece {
  /**
   * - `gap`: white space, or a comment between statements.
   * - `command`: a line for the client, such as `\connect` or `DELIMITER`.
   * - `rows`: a part of the data of COPY.
   * - `unfinished`: the script ends within a statement or within rows.
   */
  readonly kind: 'statement' | 'gap' | 'command' | 'rows' | 'unfinished';
  readonly text: string;
}

const gaps: Readonly<Record<Dialect, RegExp>> = {
  postgres: /[ \t\r\n]+|--[^\n]*\n/y,
  mysql: /[ \t\r\n]+|(?:--|#)[^\n]*\n/y,
};
const commands: Readonly<Record<Dialect, RegExp>> = { postgres: /\\/y, mysql: /\\|delimiter\s|\/\*M?!999999\\-/iy };
/** MySQL executes comments that begin with an exclamation mark. */
const comments: Readonly<Record<Dialect, RegExp>> = { postgres: /\/\*/y, mysql: /\/\*(?!M?!)/y };
const postgresMarks = /;|(?<![\w$\x80-\xff])(?:[eE]'|\$(?:[A-Za-z_\x80-\xff][\w\x80-\xff]*)?\$)|['"]|--|\/\*/g;

function mysqlMarks(delimiter: string): RegExp {
  return new RegExp(`${delimiter.replace(/\W/g, '\\$&')}|['"\`#]|--(?=\\s)|/\\*(?!M?!)`, 'g');
}

function matchAt(pattern: RegExp, text: string, at: number): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

/** Like all positions here, the result is -1 if the text ends before it. */
function after(text: string, end: string, from: number): number {
  const at = text.indexOf(end, from);
  return at === -1 ? -1 : at + end.length;
}

function afterEscaped(text: string, quote: string, from: number): number {
  for (let at = from; ;) {
    const end = text.indexOf(quote, at);
    if (end === -1) return -1;
    let slashes = 0;
    while (end - slashes > at && text[end - slashes - 1] === '\\') slashes++;
    if (slashes % 2 === 1) at = end + 1;
    else if (text[end + 1] === quote) at = end + 2;
    else return end + 1;
  }
}

export class Splitter {
  readonly #dialect: Dialect;
  #delimiter = ';';
  #marks: RegExp;
  #isInRows = false;
  #rest = '';
  /** A long statement is scanned again only when its text has doubled. */
  #scanAt = 0;

  constructor(dialect: Dialect) {
    this.#dialect = dialect;
    this.#marks = dialect === 'postgres' ? postgresMarks : mysqlMarks(';');
  }

  /** Returns the pieces that are complete. */
  add(text: string): readonly Piece[] {
    this.#rest += text;
    return this.#rest.length < this.#scanAt ? [] : this.#scan();
  }

  end(): readonly Piece[] {
    this.#rest += '\n';
    const pieces = this.#scan();
    return this.#rest === '' && !this.#isInRows ? pieces : [...pieces, { kind: 'unfinished', text: this.#rest }];
  }

  #scan(): readonly Piece[] {
    // No mark spans lines, so none is cut in two.
    const text = this.#rest.slice(0, this.#rest.lastIndexOf('\n') + 1);
    const pieces: Piece[] = [];
    let at = 0;
    while (at < text.length) {
      const [kind, end] = this.#next(text, at);
      if (end === -1) break;
      const piece = { kind, text: text.slice(at, end) };
      this.#follow(piece);
      pieces.push(piece);
      at = end;
    }
    this.#rest = this.#rest.slice(at);
    this.#scanAt = 2 * this.#rest.length;
    return pieces;
  }

  #next(text: string, at: number): readonly [Piece['kind'], end: number] {
    if (this.#isInRows) {
      const last = matchAt(/(?<![^\n])\\\.\r?\n/g, text, at);
      this.#isInRows = last === null;
      return ['rows', last === null ? text.length : last.index + last[0].length];
    }
    const gap = matchAt(gaps[this.#dialect], text, at);
    if (gap !== null) return ['gap', at + gap[0].length];
    if (matchAt(commands[this.#dialect], text, at)) return ['command', after(text, '\n', at)];
    if (matchAt(comments[this.#dialect], text, at)) return ['gap', this.#afterMark(text, '/*', at + 2)];
    for (let from = at; from !== -1;) {
      const mark = matchAt(this.#marks, text, from);
      if (mark === null) break;
      from = mark.index + mark[0].length;
      if (mark[0] === this.#delimiter) return ['statement', from];
      from = this.#afterMark(text, mark[0], from);
    }
    return ['statement', -1];
  }

  #afterMark(text: string, mark: string, from: number): number {
    if (mark === '--' || mark === '#') return after(text, '\n', from);
    if (mark === '/*') return this.#dialect === 'mysql' ? after(text, '*/', from) : afterNested(text, from);
    const hasEscapes = this.#dialect === 'mysql' ? mark !== '`' : /^e'$/i.test(mark);
    return hasEscapes ? afterEscaped(text, mark.slice(-1), from) : after(text, mark, from);
  }

  #follow({ kind, text }: Piece): void {
    if (this.#dialect === 'postgres') {
      if (kind === 'statement' && /^COPY\s[\s\S]*\sFROM\s+stdin\b/i.test(text)) this.#isInRows = true;
      return;
    }
    const delimiter = kind === 'command' ? /^delimiter\s+(\S+)/i.exec(text)?.[1] : undefined;
    if (delimiter !== undefined) [this.#delimiter, this.#marks] = [delimiter, mysqlMarks(delimiter)];
  }
}

function afterNested(text: string, from: number): number {
  let at = from;
  for (let depth = 1; depth > 0;) {
    const mark = matchAt(/\/\*|\*\//g, text, at);
    if (mark === null) return -1;
    depth += mark[0] === '/*' ? 1 : -1;
    at = mark.index + 2;
  }
  return at;
}
