import { fstatSync, writeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { pino } from 'pino';
import { redactCredentials } from './credentials.ts';

export type Logger = pino.Logger;

/**
 * Writes JSON lines to a file descriptor at once, so that the last messages of a crashed daemon are not lost. If a line
 * cannot be written, for example because the disk is full, it is dropped and the daemon continues.
 */
export function logTo(fd: number, level: string): Logger {
  const destination = pino.destination({ dest: fd, sync: true });
  destination.on('error', () => {});
  return pino(optionsOf(level), destination);
}

function optionsOf(level: string): pino.LoggerOptions {
  return {
    level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    hooks: {
      logMethod(parts, write) {
        const safe = parts.map((part) => (typeof part === 'string' ? redactCredentials(part) : part));
        write.apply(this, safe as typeof parts);
      },
    },
  };
}

const standardError = 2;
const levels: ReadonlySet<string> = new Set(['error', 'warn', 'info', 'debug', 'trace', 'off']);

export type LogStyle =
  | { readonly kind: 'json' }
  | { readonly kind: 'text'; readonly colours: boolean }
  /** For journald, which adds the time itself. Each line starts with its priority as "<N>" (sd-daemon(3)). */
  | { readonly kind: 'journal' };

export interface LogWish {
  readonly level: string;
  readonly style: LogStyle;
  /** Invalid values in the environment and what is used instead; null: none. */
  readonly problem: string | null;
}

/**
 * Reads the variables CANTAL_LOG (a level) and CANTAL_LOG_STYLE (auto, always, never or json). For compatibility with
 * the original cantal, the level may also be a list such as `hyper=warn,cantal=debug`, of which only entries without a
 * name or for cantal are used.
 */
export function logWish(env: Readonly<Record<string, string | undefined>>, isTerminal: boolean): LogWish {
  const words = (env.CANTAL_LOG ?? '').split(',').map((word) => word.trim().toLowerCase());
  const asked = words.filter((word) => word !== '').map((word) => /^(?:cantal\w*=)?(\w+)$/.exec(word)?.[1] ?? null);
  const known = asked.filter((word) => word !== null && levels.has(word));
  const level = known.at(-1) ?? 'info';
  const strange = asked.length > 0 && known.length === 0;
  const style = env.CANTAL_LOG_STYLE ?? 'auto';
  const problems = [
    ...(strange ? [`CANTAL_LOG=${env.CANTAL_LOG}: not one of ${[...levels].join(', ')}; taking info`] : []),
    ...(/^(auto|always|never|json)$/.test(style)
      ? []
      : [`CANTAL_LOG_STYLE=${style}: not one of auto, always, never, json; taking auto`]),
  ];
  return {
    level: level === 'off' ? 'silent' : level,
    style: styleOf(style, isTerminal, env.JOURNAL_STREAM !== undefined),
    problem: problems.length === 0 ? null : problems.join('; '),
  };
}

function styleOf(word: string, isTerminal: boolean, isJournal: boolean): LogStyle {
  if (word === 'json') return { kind: 'json' };
  if (word === 'always') return { kind: 'text', colours: true };
  if (word === 'never') return { kind: 'text', colours: false };
  return isJournal && !isTerminal ? { kind: 'journal' } : { kind: 'text', colours: isTerminal };
}

/** By pino's level: the word, its colour, and its priority in syslog(3). */
const shown: Readonly<Record<number, readonly [word: string, colour: number, priority: number]>> = {
  60: ['FATAL', 31, 2],
  50: ['ERROR', 31, 3],
  40: ['WARN ', 33, 4],
  30: ['INFO ', 32, 6],
  20: ['DEBUG', 34, 7],
  10: ['TRACE', 36, 7],
};

/** Formats a line of pino for people. Control characters are removed, because the text may come from outside. */
export function lineOf(style: Exclude<LogStyle, { kind: 'json' }>, text: string): string {
  const { level, time, msg } = JSON.parse(text) as { level: number; time: string; msg?: string };
  const [word, colour, priority] = shown[level] ?? ['?????', 0, 6];
  const plain = (msg ?? '').replace(/\p{Cc}/gu, (sign) => (sign === '\n' ? '\n  ' : '?'));
  if (style.kind === 'journal') return `<${priority}>${plain.replaceAll('\n', `\n<${priority}>`)}\n`;
  return style.colours
    ? `\x1b[2m${time}\x1b[0m \x1b[${colour}m${word}\x1b[0m ${plain}\n`
    : `${time} ${word} ${plain}\n`;
}

/** Logs to standard error in the style that the environment selects. */
export function logAsAsked(env: Readonly<Record<string, string | undefined>>): {
  readonly log: Logger;
  readonly problem: string | null;
} {
  const { level, style, problem } = logWish(env, isatty(standardError));
  return { log: style.kind === 'json' ? logTo(standardError, level) : logText(level, style), problem };
}

/** Writes plain lines with priorities if standard error is the journal, otherwise JSON lines. */
export function logToJournalOrJson(level: string, env: Readonly<Record<string, string | undefined>>): Logger {
  return isJournal(env.JOURNAL_STREAM) ? logText(level, { kind: 'journal' }) : logTo(standardError, level);
}

/**
 * Children inherit $JOURNAL_STREAM (systemd.exec(5)) even if their output goes elsewhere, so the device and inode are
 * compared.
 */
function isJournal(stream: string | undefined): boolean {
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(standardError);
  return stream === `${dev}:${ino}`;
}

function logText(level: string, style: Exclude<LogStyle, { kind: 'json' }>): Logger {
  const write = (text: string): void => {
    try {
      writeSync(standardError, lineOf(style, text));
    } catch {
      // The disk is full or the reader has gone. The daemon continues.
    }
  };
  return pino(optionsOf(level), { write });
}
