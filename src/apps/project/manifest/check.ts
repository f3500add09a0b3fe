// The key `check`.
import { isMap } from 'yaml';
import { optional, record, required } from '../../../config/record.ts';
import { integer, invalid, matching, type Schema } from '../../../config/schema.ts';
import { type Run, run } from '../../../vagga/config/common.ts';
import { key } from './declaration.ts';
import { duration, durationText, runText } from './values.ts';

/** A check by command. Times are in milliseconds. */
export interface CommandCheck {
  readonly run: Run;
  readonly every: number;
  readonly timeout: number;
  readonly retries: number;
}

export const mostRetries = 1_000;

const byPort = matching(/^(?:tcp|auto|none|\/[!-~]*)$/, 'a path such as /health, tcp, auto, none or {run: COMMAND}');

const byCommand = record('a check', {
  run: required(run),
  every: optional(duration('1s'), 10_000),
  timeout: optional(duration('1s'), 5_000),
  retries: optional(integer({ min: 1, max: mostRetries }, 'a count'), 3),
});

const check: Schema<string | CommandCheck> = {
  expected: byPort.expected,
  shape: { kind: 'either', of: [byPort, byCommand] },
  read(reading, given, key) {
    const node = reading.resolve(given, key);
    return node === invalid ? invalid : (isMap(node) ? byCommand : byPort).read(reading, node, key);
  },
};

export function checkText(value: string | CommandCheck): unknown {
  if (typeof value === 'string') return value;
  const { run, every, timeout, retries } = value;
  return { run: runText(run), every: durationText(every), timeout: durationText(timeout), retries };
}

export const checkKey = key({
  type: check,
  default: null,
  defaultText: '`HEALTHCHECK` of the image, else `/` with `http`, else `auto`',
  description:
    'The [readiness check](deploy.md#checks): `tcp`, `none`, `auto` (`tcp` if the program listens), a path that must answer with a status below 500, or `{run: COMMAND}`.',
  example: '/health',
  show: checkText,
});
