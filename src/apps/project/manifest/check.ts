// The key `check`.
import { isMap } from 'yaml';
import { optional, record, required } from '../../../config/record.ts';
import { checked, integer, invalid, matching, type Schema, scalar } from '../../../config/schema.ts';
import { type Run, run } from '../../../vagga/config/common.ts';
import { key } from './declaration.ts';
import { duration, durationText, oneOrMore, runText } from './values.ts';

/** A check by command. Times are in milliseconds. */
export interface CommandCheck {
  readonly run: Run;
  readonly every: number;
  readonly timeout: number;
  readonly retries: number;
}

/** A check by path with further settings. */
export interface PathCheck {
  readonly path: string;
  /** Such as `204` or `2xx`. */
  readonly status: readonly string[] | null;
  readonly timeout: number | null;
}

export type Check = string | PathCheck | CommandCheck;

export const maxRetries = 1_000;
const maxStatuses = 100;

const byPort = matching(
  /^(?:tcp|auto|none|\/[!-~]*)$/,
  'a path such as /health, tcp, auto, none, {path: PATH, status: STATUS} or {run: COMMAND}',
);

const byCommand = record('a check', {
  run: required(run),
  every: optional(duration('1s'), 10_000),
  timeout: optional(duration('1s'), 5_000),
  retries: optional(integer({ min: 1, max: maxRetries }, 'a count'), 3),
});

const status = scalar(
  'a status from 200 to 599, or a class such as 2xx',
  (value) => (/^[2-5](?:\d\d|xx)$/i.test(value) ? value.toLowerCase() : null),
  { kind: 'either', of: [integer({ min: 200, max: 599 }), matching(/^[2-5](?:\d\d|xx|XX)$/, 'a class')] },
);

const statuses = checked(oneOrMore(status), (value) =>
  value.length > 0 && value.length <= maxStatuses ? { value } : { problem: `expected 1 to ${maxStatuses} statuses` },
);

const byPath = record('a check of a path', {
  path: optional(matching(/^\/[!-~]*$/, 'a path such as /health'), '/'),
  status: optional(statuses, null),
  timeout: optional(duration('1s'), null),
});

const check: Schema<Check> = {
  expected: byPort.expected,
  shape: { kind: 'either', of: [byPort, byPath, byCommand] },
  read(reading, given, key) {
    const node = reading.resolve(given, key);
    if (node === invalid) return invalid;
    if (!isMap(node)) return byPort.read(reading, node, key);
    return (!node.has('run') && (node.has('path') || node.has('status')) ? byPath : byCommand).read(reading, node, key);
  },
};

export function checkText(value: Check): unknown {
  if (typeof value === 'string') return value;
  if ('path' in value) {
    const { path, status, timeout } = value;
    return {
      path,
      ...(status && { status: status.map((each) => Number(each) || each) }),
      ...(timeout && { timeout: durationText(timeout) }),
    };
  }
  const { run, every, timeout, retries } = value;
  return { run: runText(run), every: durationText(every), timeout: durationText(timeout), retries };
}

export const checkKey = key({
  type: check,
  default: null,
  defaultText: '`HEALTHCHECK` of the image, else `/` with `http`, else `auto`',
  description:
    'The [readiness check](deploy.md#checks): `tcp`, `none`, `auto` (`tcp` if the program listens), a path that must answer with a status below 500, `{path: PATH, status: STATUS, timeout: DURATION}`, or `{run: COMMAND}`.',
  example: '/health',
  show: checkText,
});
