// The resource limits of a program, by the names that Docker and prlimit(1) use.
import { record, required } from '../../config/record.ts';
import { checked, integer, oneOf, type ValueOf } from '../../config/schema.ts';

export const unlimited = -1;

export const rlimitName = oneOf([
  ...['as', 'core', 'cpu', 'data', 'fsize', 'locks', 'memlock', 'msgqueue'],
  ...['nice', 'nofile', 'nproc', 'rss', 'rtprio', 'rttime', 'sigpending', 'stack'],
] as const);

export type RlimitName = ValueOf<typeof rlimitName>;

const bound = integer({ min: unlimited, max: Number.MAX_SAFE_INTEGER }, 'a limit (-1 for none)');

export const rlimit = checked(record('a resource limit', { soft: required(bound), hard: required(bound) }), (value) =>
  value.hard !== unlimited && (value.soft === unlimited || value.soft > value.hard)
    ? { problem: 'soft is above hard' }
    : { value },
);

export type Rlimit = ValueOf<typeof rlimit>;
