// Declares each key of stellwerk.yaml. The parser, the defaults, the inheritance, the JSON Schema and the tables of the
// manual follow from this file. Run `npm run generate` after a change.

import { list, mapping } from '../../../config/record.ts';
import { boolean, checked, integer, oneOf, text } from '../../../config/schema.ts';
import { signalName, sigterm, stopSignal } from '../../../config/signal.ts';
import { environment, run } from '../../../vagga/config/common.ts';
import { usualStopMs } from '../../model/release.ts';
import { usualMaxPreviews } from '../../model/stages.ts';
import { platformFiles } from '../kind-rules.ts';
import { buildKey } from './build.ts';
import { buildCommandKey } from './build-command.ts';
import { checkKey } from './check.ts';
import { composeKey } from './compose-key.ts';
import { containerKeys } from './container-keys.ts';
import { checkCron } from './cron.ts';
import { databasesKey } from './databases-key.ts';
import { type Group, group, type InheritedBy, type Key, key, schemaOf, type Values } from './declaration.ts';
import { metricsKey } from './metrics-key.ts';
import { publishKey } from './publish.ts';
import { protocolKey, routerKeys } from './router-keys.ts';
import { scalingKeys } from './scaling-keys.ts';
import { firstLoginKey, randomSecretsKey, secretKeys } from './secret-keys.ts';
import { stagesKey } from './stages-key.ts';
import { storageKey } from './storage-key.ts';
import { autoUpdateKey, prepareWithinKey, retriesKey, timeoutKey, timezoneKey } from './time-keys.ts';
import * as values from './values.ts';
import { volumeUse } from './volume-use.ts';

/** Keys of everything that runs in a container. */
export const programKeys = {
  image: key({
    type: values.image,
    default: null,
    inheritedBy: 'all',
    description: 'An [OCI image](#oci-images): a name in a registry, `./LAYOUT` or `./ARCHIVE.tar`.',
    example: './other.tar',
  }),
  pull: key({
    type: oneOf(['always', 'missing']),
    default: null,
    defaultText: '`missing` for a supporting process with a volume, else `always`',
    inheritedBy: 'all',
    description: 'With `missing`, the program keeps its image when [the tag moves](#tags-that-move).',
    example: 'missing',
  }),
  build: buildKey,
  command: key({
    type: text,
    default: null,
    defaultText: '`run`, or the only `!Command`',
    inheritedBy: 'all',
    description: 'A command of `vagga.yaml`.',
    example: 'run/api',
  }),
  run: key({
    type: run,
    default: null,
    defaultText: 'the program of the source',
    inheritedBy: 'none',
    description: 'A command line, or a list of a program and its arguments. It also replaces an entry point.',
    example: 'server --verbose',
    show: values.runText,
  }),
  args: key({
    type: list(text),
    default: null,
    defaultText: '`Cmd` of the image',
    inheritedBy: 'none',
    description: 'A list of arguments for the entry point of the image, or for the program of another source.',
    example: '[--port, "6380"]',
  }),
  user: key({
    type: values.user,
    default: null,
    defaultText: 'the [user of the source](#oci-images)',
    inheritedBy: 'jobs',
    description: '`USER` or `USER:GROUP`, as numbers or as names in the image.',
    example: '1000:1000',
  }),
  'read-only': key({
    type: boolean,
    default: null,
    defaultText: '`false` for OCI images and Dockerfiles, else `true`',
    inheritedBy: 'all',
    description: 'Selects the strict mode instead of the [image mode](images.md).',
    example: 'false',
  }),
  init: key({
    type: boolean,
    default: false,
    inheritedBy: 'jobs',
    description: 'In the image mode, runs the program below an init instead of as [process 1](images.md#process-1).',
    example: 'true',
  }),
  config: key({
    type: values.innerPath,
    default: null,
    inheritedBy: 'jobs',
    description: 'A [container config](#container-configs) of lithos with further settings.',
    example: 'container.yaml',
  }),
  files: key({
    type: values.filePatterns,
    default: null,
    defaultText: 'the files of the app',
    inheritedBy: 'all',
    description: 'Other [files](#files) for `/work`. An empty list selects none.',
    example: '[public]',
  }),
  mounts: key({
    type: mapping(values.mountPoint, values.mountSource),
    default: null,
    inheritedBy: 'jobs',
    description:
      '[Files and folders of the project](#mounts) by their path in the container. They are read-only, unless `writable-mounts` names them.',
    example: '{/srv/www: public}',
  }),
  environ: key({
    type: environment,
    default: null,
    inheritedBy: 'jobs',
    description: 'Environment variables in addition to those of the app.',
    example: '{LOG_LEVEL: debug}',
  }),
  'default-environ': key({
    type: boolean,
    default: null,
    defaultText: '`true`',
    inheritedBy: 'jobs',
    description: 'Whether the program gets `PORT` and the [addresses of the processes](#processes) as variables.',
    example: 'false',
  }),
  ...secretKeys,
  memory: key({
    type: values.bytes('4Mi'),
    default: 512 * 1024 ** 2,
    inheritedBy: 'jobs',
    description: 'The memory that is reserved for each instance. It is also the default of `memory-limit`.',
    example: '2Gi',
    show: values.sizeText,
  }),
  shm: key({
    type: values.bytes('1Mi'),
    default: null,
    defaultText: '`64Mi`',
    inheritedBy: 'jobs',
    description: 'The size of `/dev/shm`. Its content counts towards `memory`.',
    example: '256Mi',
    show: values.sizeText,
  }),
  cpu: key({
    type: values.cores,
    default: null,
    defaultText: 'none',
    inheritedBy: 'none',
    description: 'The cores that are [reserved](deploy.md#placement) for each instance.',
    example: '0.5',
  }),
  'cpu-limit': key({
    type: values.cores,
    default: null,
    defaultText: 'no limit',
    inheritedBy: 'none',
    description: 'The maximum number of cores that an instance may use.',
    example: '2',
  }),
  'stop-signal': key({
    type: stopSignal,
    default: sigterm,
    defaultText: '`StopSignal` of the image, else `SIGTERM`',
    inheritedBy: 'none',
    description: 'The signal that [asks the program to end](#stopping), written as `SIGINT`, `INT` or `2`.',
    example: 'SIGINT',
    show: signalName,
  }),
  'stop-within': key({
    type: values.duration('1s'),
    default: usualStopMs,
    inheritedBy: 'none',
    description: 'The time from the stop signal until the program is killed, at most `1h`.',
    example: '5min',
    show: values.durationText,
  }),
  ...containerKeys,
  reaches: key({
    type: values.oneOrMore(values.reach),
    default: [],
    inheritedBy: 'all',
    description:
      'The [processes of other apps](lithos-apps.md#isolation), as `APP/PROCESS` or `APP/PROCESS:PORT`, and the private IPv4 networks that it may connect to. A new entry [needs a right](team.md#connections).',
    example: '[billing/api, 10.0.3.0/24]',
  }),
  place: {
    ...group('place', 'Restricts the hosts on which the program runs.', {
      labels: key({
        type: mapping(text, text),
        default: new Map<string, string>(),
        description: 'The labels that a host must have.',
        example: '{disk: ssd}',
      }),
    }),
    inheritedBy: 'jobs',
  },
} as const satisfies Readonly<Record<string, (Key | Group) & { readonly inheritedBy: InheritedBy }>>;

/** Keys that jobs lack or describe differently. Only `volumes` is inherited, by jobs, `prepare` and `stellwerk run`. */
export const processOnlyKeys = {
  port: key({
    type: values.port,
    default: null,
    defaultText: 'the one that the image exposes, else `detect`',
    description: 'The port on which the program listens, `detect` or `none`.',
    example: '3000',
  }),
  'other-ports': key({
    type: values.oneOrMore(integer({ min: 1, max: 65_535 }, 'a port')),
    default: null,
    description:
      'If the number in `port` answers in another protocol, the first of these that speaks HTTP gets the requests.',
    example: '[4171]',
  }),
  check: checkKey,
  metrics: metricsKey,
  http: key({
    type: values.routes,
    default: null,
    defaultText: '`/` for `web`, else `none`',
    description:
      'The addresses that are routed to the process: `DOMAIN`, `*.DOMAIN`, `DOMAIN/PATH`, `/PATH` on the default domain of the app, or [`+NAME`](templates.md#several-addresses).',
    example: '[example.com, example.org/shop]',
    show: values.routesText,
  }),
  protocol: protocolKey,
  publish: publishKey,
  ...scalingKeys,
  volumes: key({
    type: mapping(values.mountPoint, volumeUse),
    default: new Map<string, string>(),
    description:
      'Persistent volumes by mount point: `NAME`, or `NAME/FOLDER` for a part. `:ro` at the end forbids writes. The process then [stays on its host](volumes.md), and has one instance unless they are `shared`. Several processes may name the same volume.',
    example: '{/data: uploads}',
  }),
  'tracked-mounts': key({
    type: values.oneOrMore(values.mountPoint),
    default: null,
    description:
      'The paths that are in `mounts` and in `volumes`, and whose volume [follows the files that git tracks](volumes.md#files-of-the-project).',
    example: '[/srv/www]',
  }),
  'writable-mounts': key({
    type: values.oneOrMore(values.mountPoint),
    default: null,
    description:
      'The paths of `mounts` that the program may change, in the image mode. The changes are [written files](images.md#written-files).',
    example: '[/srv/www]',
  }),
  'image-volumes': key({
    type: boolean,
    default: null,
    defaultText: '`true`, except for a one-off',
    description: 'Adds [a volume for each `VOLUME`](volumes.md#volumes-of-the-image) of the image that has none.',
    example: 'false',
  }),
  'image-volumes-from': key({
    type: values.oneOrMore(values.processAccess),
    default: null,
    description:
      'Also mounts the volumes that these processes get from `image-volumes`. `:ro` after a name forbids writes.',
    example: '[db]',
  }),
  aliases: key({
    type: values.oneOrMore(values.hostAlias),
    default: null,
    description: 'Further [names](lithos-apps.md#names) by which the programs of the app reach the process.',
    example: '[shop_db, Database]',
  }),
  once: key({
    type: boolean,
    default: null,
    defaultText: '`false`',
    description: 'Makes it a one-off, which runs to its end in each deployment. It is ready when it has succeeded.',
    example: 'true',
  }),
  restart: key({
    type: oneOf(['always', 'on-failure']),
    default: null,
    defaultText: '`always`',
    description: 'With `on-failure`, an instance that exits with 0 is finished, and does not start again.',
    example: 'on-failure',
  }),
  'keep-files': key({
    type: boolean,
    default: null,
    defaultText: '`true`',
    description:
      'In the image mode, the [files that an instance writes](images.md#written-files) outside its volumes outlast a restart.',
    example: 'false',
  }),
  durability: key({
    type: oneOf(['synchronous', 'strict', 'off']),
    default: null,
    defaultText: '`synchronous` where possible',
    description: 'Whether commits of PostgreSQL [wait for another host](durability.md).',
    example: 'strict',
  }),
  after: key({
    type: values.oneOrMore(values.processName),
    default: null,
    description: 'The processes of the app that must be ready before a new instance starts.',
    example: '[db]',
  }),
  update: group('update', 'How instances are replaced.', {
    watch: key({
      type: values.duration('0s'),
      default: 10_000,
      description: 'How long the first new instance is observed.',
      example: '1min',
      show: values.durationText,
    }),
    'ready-within': key({
      type: values.duration('1s'),
      default: 60_000,
      description: 'The time in which a new instance must become ready.',
      example: '5min',
      show: values.durationText,
    }),
    drain: key({
      type: values.duration('0s'),
      default: 30_000,
      defaultText: '`3s` with unshared volumes, else `30s`',
      description: 'How long an old instance may finish its connections.',
      example: '2min',
      show: values.durationText,
    }),
    order: key({
      type: oneOf(['start-first', 'stop-first']),
      default: 'start-first',
      defaultText: '`stop-first` with unshared volumes, else `start-first`',
      description: 'Whether new instances start before the old ones stop.',
      example: 'stop-first',
    }),
    rollback: key({
      type: oneOf(['manual', 'auto']),
      default: 'manual',
      description:
        'Whether [errors that rise after an update](deploy-scaling.md#errors-after-an-update) cause a rollback.',
      example: 'auto',
    }),
  }),
} as const;

export const jobOnlyKeys = {
  at: key({
    type: checked(text, checkCron),
    required: true,
    default: null,
    description:
      'The start times: the five fields of crontab(5), `@hourly`, `@daily`, `@weekly`, `@monthly` or `@yearly`. Put the value in quotes.',
    example: '"0 4 * * *"',
  }),
  timezone: timezoneKey,
  timeout: timeoutKey,
  retries: retriesKey,
  volumes: {
    ...processOnlyKeys.volumes,
    defaultText: 'those of `web`',
    description:
      'The names of persistent volumes by mount point. The job then [runs on their host](volumes.md#jobs-prepare-and-run).',
  },
} as const;

export const processKeys = { ...programKeys, ...processOnlyKeys } as const;
export const jobKeys = { ...programKeys, ...jobOnlyKeys } as const;

/** Keys of the whole app. The top level also accepts the other keys of a process, and gives them to `web`. */
export const appKeys = {
  name: key({
    type: values.appName,
    default: null,
    defaultText: 'the name of the folder',
    description: 'The name of the app: up to 32 lower-case letters, digits and dashes.',
    example: 'wiki',
  }),
  cluster: key({
    type: values.oneOrMore(text),
    default: null,
    defaultText: 'the local agent, or the current cluster',
    description:
      'The [name of a cluster](commands.md#remembered-clusters), or a list of `ssh://USER@HOST` or `HOST:PORT`. The first that answers is used.',
    example: 'ssh://deploy@example.com',
  }),
  sites: key({
    type: values.siteNames,
    default: null,
    description:
      'The [data centres](deploy-sites.md) that all serve the app, in place of `cluster`. The first runs the jobs and `prepare`.',
    example: '[fra, ams]',
  }),
  standby: key({
    type: values.siteName,
    default: null,
    description: 'The data centre that [keeps the app ready](standby.md), with a copy of each volume.',
    example: 'ams',
  }),
  files: key({
    type: values.filePatterns,
    default: null,
    defaultText: 'the files that git tracks',
    description: 'Glob patterns for the [files](#files) in `/work`. A pattern that begins with `!` excludes files.',
    example: '[public, "!**/*.map"]',
  }),
  'build-command': buildCommandKey,
  compose: composeKey,
  platform: key({
    type: oneOf([...platformFiles, 'none']),
    default: null,
    defaultText: 'the first that describes the project',
    description: 'The [file for another platform](init.md#files-for-other-platforms) that `deploy` reads, or `none`.',
    example: 'fly.toml',
  }),
  environ: key({
    type: environment,
    default: null,
    description: 'Environment variables for all programs except databases.',
    example: '{TZ: UTC}',
  }),
  redirects: key({
    type: values.oneOrMore(values.domain),
    default: [],
    description: 'Domains that redirect to the first address of `http`.',
    example: 'www.example.com',
  }),
  static: key({
    type: mapping(values.urlPath, values.innerPath),
    default: null,
    description: 'The folders that the router serves, by URL path. An absolute path names a folder of the image.',
    example: '{/assets: public}',
  }),
  limits: group('limits', 'Limits of HTTP requests.', {
    body: key({
      type: values.bytes('1Ki'),
      default: 100 * 1024 ** 2,
      description: 'The maximum size of a request body.',
      example: '1Gi',
      show: values.sizeText,
    }),
    time: key({
      type: values.duration('1s'),
      default: 60_000,
      description: 'How long the router waits for data from the program.',
      example: '5min',
      show: values.durationText,
    }),
  }),
  ...routerKeys,
  tls: key({
    type: oneOf(['auto', 'own', 'off']),
    default: 'auto',
    description: 'The source of certificates: `auto`, `own` or `off`.',
    example: 'own',
  }),
  secrets: key({
    type: values.oneOrMore(values.secretName),
    default: null,
    defaultText: 'all that are set',
    description: 'The [secrets](#secrets) that all programs get, except databases. Each of them must be set.',
    example: '[API_KEY]',
  }),
  'random-secrets': randomSecretsKey,
  'first-login': firstLoginKey,
  'auto-update': autoUpdateKey,
  'max-previews': key({
    type: integer({ min: 1, max: 1000 }, 'a count'),
    default: usualMaxPreviews,
    description:
      'The number of [previews](deploy-stages.md#previews-yield) that run at once. The value of production counts.',
    example: '10',
  }),
  databases: databasesKey(processKeys),
  storage: storageKey,
  prepare: key({
    type: run,
    default: null,
    description:
      'A program that runs once before a release serves, such as a migration. A failure cancels the release.',
    example: 'server migrate',
    show: values.runText,
  }),
  'prepare-within': prepareWithinKey,
  processes: key({
    type: mapping(values.processName, schemaOf('a process', processKeys)),
    default: null,
    defaultText: '`web`',
    description: 'The [processes](#processes) by name. They run permanently.',
    example: '{mailer: {run: server mail}}',
  }),
  jobs: key({
    type: mapping(values.processName, schemaOf('a job', jobKeys)),
    default: null,
    description: 'The [jobs](#jobs) by name. They run at fixed times.',
    example: '{cleanup: {run: server clean, at: "@daily"}}',
  }),
} as const;

const { name, cluster } = appKeys;
/** Editors list the keys in this order. */
export const topLevelKeys = {
  ...{ name, cluster },
  ...processKeys,
  ...appKeys,
  stages: stagesKey({ ...processKeys, ...appKeys }, jobKeys),
} as const;

export const manifestSchema = schemaOf('stellwerk.yaml', topLevelKeys);

export type ManifestKeys = Values<typeof topLevelKeys>;
export type ProcessKeys = Values<typeof processKeys>;
export type ProcessKeyName = keyof typeof processKeys;
