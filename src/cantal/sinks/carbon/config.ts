import { optional, type RecordOf, record, required } from '../../../config/record.ts';
import { boolean, integer, matching } from '../../../config/schema.ts';

/** The content of `NAME.carbon.yaml`, which configures one receiver. */
export const carbonSchema = record('carbon config', {
  host: required(matching(/^[\w.:-]+$/, 'a host name or an IP address')),
  port: optional(integer({ min: 1, max: 65_535 }, 'a port'), 2003),
  /** Seconds between two messages, and the window for rates. */
  interval: optional(integer({ min: 1, max: 86_400 }, 'seconds'), 10),
  'enable-cgroup-stats': optional(boolean, false),
  'enable-application-metrics': optional(boolean, false),
  // Not in the original cantal: sends the values of the kernel's cgroup controllers in addition to the sums over
  // processes.
  'enable-controller-metrics': optional(boolean, false),
  // Not in the original cantal: replaces dots in the host name by `_`, so that it is a single level of the tree.
  'flat-hostname': optional(boolean, false),
  // Not in the original cantal: sends missed values from the history after a receiver was unavailable.
  replay: optional(boolean, true),
});

export type CarbonConfig = RecordOf<(typeof carbonSchema)['fields']>;
