// Reads the head of an answer in HTTP/1 by the rules of nginx, which are more lenient than those of Node.js.
import type { HttpAnswer } from './check-series.ts';

const maxLocationLength = 200;
const maxQuoteLength = 40;

export interface AnswerHead extends HttpAnswer {
  /** The next request of a browser differs from the former one only by `location`: it has no query and no new cookie. */
  readonly isPlainRedirect?: boolean;
}

export interface NoAnswer {
  readonly problem: string;
  /** `broken`: the connection was reset, or the answer was unreadable. */
  readonly code?: 'other-protocol' | 'broken' | 'timeout';
}

/** Omits the query of a redirect, which may hold a token. */
export function answerOf(status: number, location: string | undefined, setsCookie: boolean): AnswerHead {
  if (status < 300 || status >= 400 || location === undefined) return { status };
  const shown = printable(location.replace(/[?#;].*/s, '')).slice(0, maxLocationLength);
  return { status, location: shown, isPlainRedirect: shown === location && !setsCookie };
}

function printable(text: string): string {
  return text.replace(/[^!-~]/g, '?');
}

/** `text` is the beginning of the answer. Null: the head of the final answer is incomplete. */
export function readHead(text: string): AnswerHead | NoAnswer | null {
  if (!'HTTP/1.'.startsWith(text.slice(0, 7))) return { problem: 'does not answer in HTTP/1', code: 'other-protocol' };
  const end = /\n\r*\n/.exec(text);
  if (end === null) return null;
  const [first = '', ...lines] = text.slice(0, end.index).split('\n');
  const status = Number(/^HTTP\/1\.\d+ +(\d{3})(?:[ \r]|$)/.exec(first)?.[1]);
  if (Number.isNaN(status)) return { problem: 'answers without a status' };
  if (status >= 100 && status < 200 && status !== 101) return readHead(text.slice(end.index + end[0].length));

  const headers = lines.map((line) => {
    const [name = '', ...value] = line.replace(/\r+$/, '').split(':');
    return { name, value: value.join(':').trim() };
  });
  const invalid = headers.find(({ name }) => !/^[!-~\u0080-\uffff]+$/.test(name));
  // Only the first word, because a line without a colon may hold a secret.
  const quote = invalid && printable(invalid.name.trim().split(/\s/, 1)[0] ?? '').slice(0, maxQuoteLength);
  if (quote !== undefined) return { problem: `answers with an invalid header "${quote}", which the router refuses` };
  const named = (wanted: string): readonly string[] =>
    headers.flatMap(({ name, value }) => (name.toLowerCase() === wanted ? value : []));
  // nginx refuses these since version 1.23.
  const lengths = named('content-length');
  if (lengths.length > 0 && (!/^\d+$/.test(lengths.join()) || named('transfer-encoding').length > 0))
    return { problem: 'answers with a Content-Length that is invalid, repeated, or combined with Transfer-Encoding' };
  return answerOf(status, named('location')[0], named('set-cookie').length > 0);
}
