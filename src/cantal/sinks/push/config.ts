import { optional } from '../../../config/record.ts';
import { boolean, checked, integer, text } from '../../../config/schema.ts';
import { compileRegex } from '../../query/regex.ts';
import { endpointFields } from './endpoint.ts';

const regex = checked(text, (pattern) => {
  const compiled = compileRegex(pattern);
  return compiled.kind === 'bad' ? { problem: compiled.reason } : { value: pattern };
});

/** Keys for all receivers that accept batches of samples by HTTP POST. */
export const pushFields = {
  ...endpointFields,
  /** Seconds between two requests. Each contains all samples since the previous one. */
  interval: optional(integer({ min: 1, max: 86_400 }, 'seconds'), 10),
  /** Selects metrics by their original names; empty: all. */
  pattern: optional(regex, ''),
  /** Includes the metrics of single processes. Each new process then creates new names in the receiver's database. */
  processes: optional(boolean, false),
  /** Sends missed samples from the history after the receiver was unavailable. */
  replay: optional(boolean, true),
} as const;
