// The key `metrics`.
import { isMap } from 'yaml';
import { optional, record } from '../../../config/record.ts';
import { checked, integer, invalid, matching, type Schema } from '../../../config/schema.ts';
import type { ReleaseProcess } from '../../model/release.ts';
import { key } from './declaration.ts';

type Metrics = NonNullable<ReleaseProcess['metrics']>;

const pathPattern = /^\/[!-~]{0,999}$/;

const byPath = checked(matching(pathPattern, 'a path such as /metrics, or {path: PATH, port: PORT}'), (path) => ({
  value: { path },
}));

const withPort = checked(
  record('the address of metrics', {
    path: optional(matching(pathPattern, 'a path such as /metrics'), '/metrics'),
    port: optional(integer({ min: 1, max: 65_535 }, 'a port'), null),
  }),
  ({ path, port }) => ({ value: { path, ...(port !== null && { port }) } }),
);

const metrics: Schema<Metrics> = {
  expected: byPath.expected,
  shape: { kind: 'either', of: [byPath, withPort] },
  read(reading, given, name) {
    const node = reading.resolve(given, name);
    return node === invalid ? invalid : (isMap(node) ? withPort : byPath).read(reading, node, name);
  },
};

export const metricsKey = key({
  type: metrics,
  default: null,
  description:
    "The path at which each instance offers [its own metrics](deploy-metrics.md#metrics-of-your-own) in Prometheus' text format, or `{path: PATH, port: PORT}`.",
  example: '/metrics',
  show: ({ path, port }: Metrics) => (port === undefined ? path : `${path} on port ${port}`),
});
