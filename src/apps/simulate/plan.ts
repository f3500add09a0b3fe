// The key `app` of a simulation plan: an app that is deployed at the start.
import { mapping, optional, record, required } from '../../config/record.ts';
import { decimal, path, type ValueOf } from '../../config/schema.ts';
import { tagged } from '../../config/tagged.ts';
import { duration, load, name } from '../../verwalter/simulate/plan.ts';

export const planApp = record('a simulated app', {
  manifest: required(path),
  /** By process. */
  requests: optional(
    mapping(
      name,
      tagged({
        Load: load,
        /** The last column of each line has the number of requests in one interval. */
        Trace: record('a trace', { file: required(path), every: optional(duration, 60_000) }),
      }),
    ),
    new Map(),
  ),
  /** From the start of an instance until it is ready. */
  'start-up': optional(duration, 10_000),
  /** An instance is overloaded above this multiple of its target. */
  overload: optional(decimal({ min: 1, max: 100 }, 'a factor'), 1.25),
  /** Of each host. */
  cores: optional(decimal({ min: 0.1, max: 4096 }, 'cores'), 4),
  gibibytes: optional(decimal({ min: 0.5, max: 1e6 }, 'the memory in GiB'), 16),
});

export type PlanApp = ValueOf<typeof planApp>;
