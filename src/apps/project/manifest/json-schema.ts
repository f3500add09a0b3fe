import { type JsonSchema, jsonSchemaOf } from '../../../config/json-schema.ts';
import { manifestSchema } from './schema.ts';

const descriptions: Readonly<Record<string, string>> = {
  name: 'Name of the app. Default: the name of the folder.',
  cluster: 'ssh://USER@HOST or HOST:PORT. Of several, the first that answers is used. Default: the local agent.',
  image: 'OCI image: a name in a registry, ./LAYOUT or ./ARCHIVE.tar.',
  command: 'Command of vagga.yaml. Default: run, or the only !Command.',
  run: 'Program to start: a command line, or a list of program and arguments.',
  config: 'lithos container config with further settings: relative to the project, or absolute in the image.',
  files: 'Glob patterns of the files in /work; ! excludes. Default: the files that git tracks.',
  environ: 'Environment variables.',
  memory: 'Memory that is reserved for each instance, and its limit. Default: 512Mi.',
  cpu: 'Cores that are reserved for each instance. Default: 0.1.',
  'cpu-limit': 'The most cores that an instance may use. Default: no limit.',
  'stop-signal': 'Signal that asks the program to end, such as SIGINT. Default: StopSignal of the image, or SIGTERM.',
  'stop-within': 'Time from the stop signal until the program is killed. Default: 10s.',
  reaches: 'Processes of other apps (APP/PROCESS) and private networks that the program may connect to.',
  place: 'Restricts the hosts.',
  labels: 'Labels that a host must have.',
  port: 'Port of the program, or none. Default: detected.',
  check: 'Readiness check: a path, tcp or none. Default: / for a process with http.',
  http: 'Addresses that lead to the process: DOMAIN, DOMAIN/PATH, /PATH or none.',
  instances: 'Number of instances. Default: 2 with http on several hosts, otherwise 1.',
  volumes: 'Names of persistent volumes by mount point.',
  update: 'How instances are replaced.',
  watch: 'How long the first new instance is observed. Default: 10s.',
  'ready-within': 'Time in which a new instance must become ready. Default: 60s.',
  drain: 'How long an old instance may finish its connections. Default: 30s.',
  order: 'Whether new instances start before old ones stop. Default: start-first, with volumes stop-first.',
  redirects: 'Domains that redirect to the first address of http.',
  static: 'Folders that the router serves, by URL path.',
  limits: 'Limits of HTTP requests.',
  body: 'Largest request body. Default: 100Mi.',
  time: 'How long the router waits for data from the program. Default: 60s.',
  tls: 'Source of certificates. Default: auto.',
  secrets: 'Secrets that the app gets and requires. Default: all that are set.',
  prepare: 'Program that runs once before a release serves, such as a migration.',
  processes: 'Programs that run permanently, by name. Default: web.',
  jobs: 'Programs that run at fixed times, by name.',
  at: 'Five cron fields in UTC, or @hourly, @daily, @weekly, @monthly, @yearly.',
};

export function manifestJsonSchema(): JsonSchema {
  return jsonSchemaOf(
    manifestSchema,
    { title: 'stellwerk.yaml' },
    { key: (_, key) => descriptions[key], tag: () => undefined },
  );
}
