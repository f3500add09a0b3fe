import { optional, required } from '../../../config/record.ts';
import { absolutePath, boolean, checked, integer, matching, nullable, text } from '../../../config/schema.ts';
import { compileRegex } from '../../query/regex.ts';

const httpUrl = matching(/^https?:\/\/[^\s/]+(\/\S*)?$/, 'an address as http://host:port/path');
const regex = checked(text, (pattern) => {
  const compiled = compileRegex(pattern);
  return compiled.kind === 'bad' ? { problem: compiled.reason } : { value: pattern };
});

/** Keys for all receivers that accept batches of samples by HTTP POST. */
export const pushFields = {
  url: required(httpUrl),
  /** Seconds between two requests. Each contains all samples since the previous one. */
  interval: optional(integer({ min: 1, max: 86_400 }, 'seconds'), 10),
  /** Selects metrics by their original names; empty: all. */
  pattern: optional(regex, ''),
  /** Includes the metrics of single processes. Each new process then creates new names in the receiver's database. */
  processes: optional(boolean, false),
  /** Sends missed samples from the history after the receiver was unavailable. */
  replay: optional(boolean, true),
  /** The first line is sent as "Authorization: Bearer". The file is read for each request. */
  'token-file': optional(nullable(absolutePath), null),
} as const;
