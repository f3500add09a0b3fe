// What people read about notifications, before the format of a service is applied.

import { stripVTControlCharacters } from 'node:util';
import type { Severity } from '../../../../base/severity.ts';
import { utcText } from '../../../../base/time-text.ts';
import { type Links, linkTo, uiCommandFor } from '../../links.ts';
import type { Notification } from '../decide.ts';

/** Plain text without control characters. Any part but the link may come from an app. */
export interface Message {
  readonly level: Severity | 'resolved' | 'event';
  /** One line. */
  readonly title: string;
  readonly details: string;
  /** The last lines of the program; may be empty. */
  readonly output: string;
  readonly link: string | null;
}

export interface Context {
  readonly cluster: string | null;
  readonly links: Links;
  readonly nowMs: number;
}

/** In UTF-16 units. The sum fits each service, also if Discord needs a backslash for each character. */
export const max = { title: 200, details: 1_200, output: 1_000, footer: 300, link: 400 } as const;

export function headline({ status, alert: { severity, host, message } }: Notification): string {
  const tag = status === 'firing' ? severity : status === 'resolved' ? status : null;
  return `${tag === null ? '' : `[${tag}] `}${host === null ? '' : `${host}: `}${message}`;
}

/** Several notifications become a list of their headlines. */
export function messageOf(notifications: readonly Notification[], context: Context): Message {
  const [first, ...others] = notifications as readonly [Notification, ...Notification[]];
  const { status, alert } = first;
  const level = status === 'firing' ? alert.severity : status;
  const title = oneLine(headline(first));
  if (others.length > 0) {
    const each = Math.floor((max.details - max.footer) / others.length) - 1;
    const lines = others.map((other) => cut(oneLine(headline(other)), each));
    return finish({ level, title: `${cut(title, max.title - 20)} (and ${others.length} more)`, lines }, '/', context);
  }
  const whole = title.length > max.title ? [alert.message] : [];
  const since = utcText(alert.since);
  if (status === 'event') return finish({ level, title, lines: [...whole, alert.advice] }, alert.page, context);
  if (status === 'resolved') return finish({ level, title, lines: [`It began at ${since}.`] }, alert.page, context);
  const lines = [...whole, ...(alert.symptoms ?? []), alert.advice, `Since ${since}.`];
  return finish({ level, title, lines, output: alert.output ?? [] }, alert.page, context);
}

interface Draft extends Pick<Message, 'level' | 'title'> {
  readonly lines: readonly string[];
  readonly output?: readonly string[];
}

function finish(
  { level, title, lines, output = [] }: Draft,
  page: string | null | undefined,
  context: Context,
): Message {
  const { cluster, links } = context;
  const shown = (linkTo(links, page)?.length ?? 0) > max.link ? '/' : page;
  const command =
    (links.isChosen && !links.isPublished) || links.base === null ? '' : ` Through ssh: ${uiCommandFor(shown)}`;
  const footer = cut(oneLine(`${cluster === null ? '' : `Cluster ${cluster}.`}${command}`), max.footer);
  const text = cut(lines.map(oneLine).filter(Boolean).join('\n'), max.details - footer.length - 1);
  const printed = output.map(printable).join('\n').trimEnd();
  return {
    level,
    title: cut(title, max.title),
    details: [text, footer].filter(Boolean).join('\n'),
    output: printed.length > max.output ? `…${printed.slice(1 - max.output).replace(/^\p{Cs}/u, '')}` : printed,
    link: linkTo(links, shown),
  };
}

/** Also removes halves of characters, which services refuse, and the marks that reverse the direction of text. */
function printable(text: string): string {
  return stripVTControlCharacters(text).replace(/[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu, ' ');
}

function oneLine(text: string): string {
  return printable(text).trim();
}

function cut(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1).replace(/\p{Cs}$/u, '')}…`;
}
