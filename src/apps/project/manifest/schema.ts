// The keys of stellwerk.yaml. Omitted keys are null, because most defaults depend on the source of the program.
import { plainAbsolutePath } from '../../../config/paths.ts';
import { mapping, optional, record, required } from '../../../config/record.ts';
import { checked, decimal, integer, oneOf, text, type ValueOf } from '../../../config/schema.ts';
import { stopSignal } from '../../../config/signal.ts';
import { environment, run } from '../../../vagga/config/common.ts';
import { checkCron } from './cron.ts';
import * as values from './values.ts';

const cores = decimal({ min: 0.01, max: 4096 }, 'cores');

/** Keys of everything that runs in a container. */
const programFields = {
  image: optional(values.image, null),
  command: optional(text, null),
  run: optional(run, null),
  config: optional(values.innerPath, null),
  files: optional(values.oneOrMore(values.innerPath), null),
  environ: optional(environment, null),
  memory: optional(values.bytes('4Mi'), null),
  cpu: optional(cores, null),
  'cpu-limit': optional(cores, null),
  'stop-signal': optional(stopSignal, null),
  'stop-within': optional(values.duration('1s'), null),
  reaches: optional(values.oneOrMore(values.reach), null),
  place: optional(record('place', { labels: optional(mapping(text, text), null) }), null),
} as const;

const update = record('update', {
  watch: optional(values.duration('0s'), null),
  'ready-within': optional(values.duration('1s'), null),
  drain: optional(values.duration('0s'), null),
  order: optional(oneOf(['start-first', 'stop-first']), null),
});

const mountPoint = checked(plainAbsolutePath, (value) =>
  /^\/(?:$|(?:dev|proc|sys)(?:\/|$))/.test(value) ? { problem: `no volume can be mounted at ${value}` } : { value },
);

export const processSchema = record('a process', {
  ...programFields,
  port: optional(values.port, null),
  check: optional(values.check, null),
  http: optional(values.routes, null),
  instances: optional(integer({ min: 0, max: 1_000 }, 'a count'), null),
  volumes: optional(mapping(mountPoint, values.volumeName), null),
  update: optional(update, null),
});

const job = record('a job', { ...programFields, at: required(checked(text, checkCron)) });

const limits = record('limits', {
  body: optional(values.bytes('1Ki'), null),
  time: optional(values.duration('1s'), null),
});

export const manifestSchema = record('stellwerk.yaml', {
  name: optional(values.appName, null),
  cluster: optional(values.oneOrMore(text), null),
  ...processSchema.fields,
  redirects: optional(values.oneOrMore(values.domain), null),
  static: optional(mapping(values.urlPath, values.innerPath), null),
  limits: optional(limits, null),
  tls: optional(oneOf(['auto', 'own', 'off']), null),
  secrets: optional(values.oneOrMore(values.secretName), null),
  prepare: optional(run, null),
  processes: optional(mapping(values.processName, processSchema), null),
  jobs: optional(mapping(values.processName, job), null),
});

export type ManifestKeys = ValueOf<typeof manifestSchema>;
export type ProcessKeys = ValueOf<typeof processSchema>;
