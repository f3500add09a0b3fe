// The keys `instances`, `priority` and `rebalance`.
import { isMap } from 'yaml';
import { mapping, optional, record, required } from '../../../config/record.ts';
import {
  boolean,
  decimal,
  integer,
  invalid,
  matching,
  oneOf,
  type Schema,
  scalar,
  text,
  type ValueOf,
} from '../../../config/schema.ts';
import { maxPriority } from '../../model/autoscale.ts';
import { maxInstances } from '../../model/release.ts';
import { key } from './declaration.ts';
import { durationText, longDuration, processName, variablePattern, withoutNulls } from './values.ts';

const count = integer({ min: 0, max: maxInstances }, 'a count');
const positiveCount = integer({ min: 1, max: maxInstances }, 'a count');

const rate = scalar('a rate such as 50/s or 1000/min', (value) => {
  const [, amount, unit] = /^(\d{1,9}(?:\.\d+)?) ?\/ ?(s|min)$/.exec(value) ?? [];
  return Number(amount) >= 0.01 ? { amount: Number(amount), unit: unit as 's' | 'min' } : null;
});

const percentage = scalar('a percentage from 1% to 10000%, such as 70%', (value) => {
  const percent = Number(/^(\d+(?:\.\d+)?) ?%$/.exec(value)?.[1]);
  return percent >= 1 && percent <= 10_000 ? percent : null;
});

const metric = record('a metric with its target', {
  name: required(matching(/^[A-Za-z_:][\w:]{0,199}$/, 'the name of a metric, such as queue_length')),
  target: required(decimal({ min: 0.001, max: 1e15 }, 'the value for one instance')),
  process: optional(processName, null),
  labels: optional(mapping(matching(variablePattern, 'the name of a label'), text), null),
  combine: optional(oneOf(['sum', 'max']), null),
});

const range = record('a range of instances', {
  min: optional(count, 1),
  max: optional(positiveCount, null),
  step: optional(positiveCount, null),
  requests: optional(rate, null),
  cpu: optional(percentage, null),
  metric: optional(metric, null),
  'sleep-after': optional(longDuration, null),
});

export type InstanceRange = ValueOf<typeof range>;
type Instances = number | InstanceRange;

const instances: Schema<Instances> = {
  expected: `${count.expected}, or {min: COUNT, max: COUNT}`,
  shape: { kind: 'either', of: [count, range] },
  read(reading, given, name) {
    const node = reading.resolve(given, name);
    return node === invalid ? invalid : (isMap(node) ? range : count).read(reading, node, name);
  },
};

function written(value: Instances): unknown {
  if (typeof value === 'number') return value;
  const { min, step, requests, cpu, metric, sleepAfter } = value;
  return withoutNulls({
    min,
    max: maxOf(value),
    step,
    requests: requests && `${requests.amount}/${requests.unit}`,
    cpu: cpu && `${cpu}%`,
    metric: metric && withoutNulls({ ...metric, labels: metric.labels && Object.fromEntries(metric.labels) }),
    'sleep-after': sleepAfter && durationText(sleepAfter),
  });
}

export const scalingKeys = {
  instances: key({
    type: instances,
    default: null,
    defaultText: '`1`',
    description: `The number of instances, at most ${maxInstances}, or a [range that follows the load](deploy-scaling.md) with the keys \`min\`, \`max\`, \`step\`, \`requests\`, \`cpu\`, \`metric\` and \`sleep-after\`.`,
    example: '3',
    show: written,
  }),
  priority: key({
    type: integer({ min: -maxPriority, max: maxPriority }, 'a priority'),
    default: null,
    defaultText: '`0`',
    description: 'On full hosts, it [preempts](deploy-scaling.md#preemption) processes with a lower priority.',
    example: '10',
  }),
  rebalance: key({
    type: boolean,
    default: null,
    defaultText: '`true`',
    description: 'Whether its instances [move](deploy-scaling.md#rebalancing) to a host that joins or returns.',
    example: 'false',
  }),
} as const;

/** The highest number of instances that the key allows. */
export function maxOf(value: Instances | null | undefined): number {
  return typeof value === 'object' && value !== null ? (value.max ?? Math.max(value.min, 1)) : (value ?? 1);
}
