// The state that the Lua policy writes. A field that Lua gains fails the model tests until it is declared here, and
// the type checker then requires it in src/apps/model/state.ts.

import type { UpdateStep } from '../../src/apps/model/api.ts';
import type { EndedRun, JobState, QueuedRun, RunOrigin } from '../../src/apps/model/job-state.ts';
import type { Branch } from '../../src/apps/model/lineage.ts';
import type { Mark } from '../../src/apps/model/mark.ts';
import type { Silence } from '../../src/apps/model/presence.ts';
import type {
  EnvFileRecord,
  ImageOrigin,
  Occasion,
  Program,
  Release,
  ReleaseProcess,
  ReleaseRoute,
  SourceEnv,
  VariableRecord,
  VolumeStorage,
} from '../../src/apps/model/release.ts';
import type {
  AppState,
  AppsState,
  ConnectionState,
  Filling,
  FormerFiles,
  HostState,
  InstanceState,
  KeptAction,
  KeptFiles,
  KeptRelease,
  LoadedRelease,
  OneOffState,
  ProcessState,
  Taking,
  TunnelState,
  UpdateState,
} from '../../src/apps/model/state.ts';
import type { OrderedHost, Removal, VolumeOrder } from '../../src/apps/model/volume-orders.ts';
import type { BackupStop, MoveState, VolumeState } from '../../src/apps/model/volume-state.ts';
import type { RefusalCode } from '../../src/base/codes.ts';
import { reason } from './cause-schema.ts';
import { adjustment, autoscale, balance, feedback, regression, size } from './scaling-schema.ts';
import { endedPair, forkRecord, formerHosts, standby } from './standby-schema.ts';
import {
  boolean,
  either,
  type Fields,
  list,
  number,
  oneOf,
  optional,
  record,
  table,
  text,
  validator,
} from './strict-schema.ts';

/** The type of a field, and that of the values of a table. */
type At<T, Name extends keyof T> = NonNullable<T[Name]>;
type Each<T> = T[keyof T];

const flag = optional(oneOf(true));
const obstacles = optional(
  table(list(oneOf('lost', 'unreported', 'volume', 'drained', 'memory', 'cpu', 'image-pending', 'outdated', 'other'))),
);
const occasion = optional(
  record<Occasion>({
    code: oneOf('browser', 'upgrade', 'undo'),
    database: optional(text),
    engine: optional(text),
    version: optional(text),
  }),
);
const cause = optional(reason);

const programFields: Fields<Program> = {
  image: text,
  config: text,
  memory: number,
  cpu: number,
  reaches: list(text),
  labels: table(text),
  stopWithinMs: optional(number),
  architecture: optional(text),
  imageMode: flag,
  ownAddresses: optional(list(text)),
  environTemplates: optional(table(text)),
  volumes: optional(list(text)),
  user: optional(number),
  memoryLimit: optional(either(number, oneOf('none'))),
  secrets: optional(list(text)),
  sealed: optional(table(text)),
  secretFiles: optional(
    table(
      record({
        secret: optional(text),
        sealed: optional(text),
        base64: flag,
        mode: number,
        user: number,
        group: number,
      }),
    ),
  ),
  sealedSet: optional(text),
  sealedWords: optional(table(text)),
  ownEnviron: flag,
  references: optional(table(list(text))),
  pulled: optional(text),
};

const releaseProcess = record<ReleaseProcess>({
  ...programFields,
  instances: optional(number),
  autoscale: optional(autoscale),
  priority: optional(number),
  rebalance: optional(oneOf(false)),
  port: either(number, oneOf('find', 'none')),
  check: text,
  checkStatus: optional(list(text)),
  checkTimeoutMs: optional(number),
  checkRouted: flag,
  metrics: optional(record({ path: text, port: optional(number) })),
  preferredPort: optional(number),
  checkCommand: optional(
    record({ words: list(text), intervalMs: number, timeoutMs: number, retries: number, ofImage: flag }),
  ),
  publish: optional(list(record({ protocol: oneOf('tcp', 'udp'), port: number, target: number }))),
  volumes: list(text),
  sharedVolumes: optional(list(text)),
  after: optional(list(text)),
  aliases: optional(list(text)),
  once: flag,
  keepsFiles: optional(boolean),
  otherPorts: optional(list(number)),
  writableMounts: optional(list(text)),
  restart: optional(oneOf('on-failure')),
  plainImage: optional(text),
  database: optional(
    record<At<ReleaseProcess, 'database'>>({
      engine: text,
      version: optional(text),
      password: optional(text),
      args: optional(list(text)),
      environ: optional(table(text)),
    }),
  ),
  update: record({
    watchMs: number,
    readyWithinMs: number,
    drainMs: number,
    rollback: optional(oneOf('auto')),
    order: oneOf('start-first', 'stop-first'),
  }),
});

const recorded = optional(list(record<VariableRecord>({ name: text, value: optional(text) })));

const routerOptions = record<At<Release, 'router'>>({
  compress: optional(oneOf(false)),
  retry: optional(oneOf(false)),
  streamUploads: flag,
  sticky: flag,
  http2: optional(list(text)),
  basicAuth: optional(table(text)),
  allow: optional(list(text)),
  login: optional(oneOf('team')),
  loginExempt: optional(list(text)),
  rateLimit: optional(record({ requests: number, per: oneOf('s', 'min') })),
  headers: optional(table(table(text))),
  fallback: optional(text),
  errorPages: optional(table(text)),
});

const release = record<LoadedRelease>({
  variables: optional(table(text)),
  format: oneOf(1, 2),
  app: text,
  by: text,
  commit: optional(text),
  uncommitted: flag,
  note: optional(text),
  occasion,
  source: optional(oneOf('compose')),
  sourceFiles: optional(list(text)),
  ignoredFiles: optional(list(text)),
  keptProject: optional(text),
  sourceVolumes: optional(table(text)),
  sourceEnv: optional(
    record<SourceEnv>({
      isOwn: flag,
      files: optional(
        list(record<EnvFileRecord>({ file: text, variables: recorded, isWhole: flag, isOfSecrets: flag })),
      ),
      from: optional(list(text)),
      shell: recorded,
      secrets: optional(list(text)),
      forms: optional(table(table(text))),
    }),
  ),
  origins: optional(
    list(
      record<ImageOrigin>({
        kind: oneOf('image', 'base', 'engine'),
        name: text,
        id: optional(text),
        platform: optional(text),
        programs: list(text),
      }),
    ),
  ),
  isAbridged: flag,
  isPublic: flag,
  maxPreviews: optional(number),
  autoUpdate: optional(text),
  recipe: optional(text),
  promotion: optional(record<At<Release, 'promotion'>>({ images: list(text), variants: text })),
  image: text,
  processes: table(releaseProcess),
  prepare: optional(record<Program>(programFields)),
  prepareWithinMs: optional(number),
  jobs: table(
    record<Each<Release['jobs']>>({
      ...programFields,
      at: text,
      timeoutMs: optional(number),
      retries: optional(number),
    }),
  ),
  shell: optional(record<Program>(programFields)),
  secrets: table(text),
  randomSecrets: optional(table(text)),
  derived: optional(list(text)),
  neededSecrets: optional(list(text)),
  acceptedDoubts: optional(list(text)),
  routes: list(
    record<ReleaseRoute>({ domain: optional(text), suffix: optional(text), path: text, process: optional(text) }),
  ),
  redirects: list(text),
  static: table(text),
  confirmedFolders: optional(list(text)),
  limits: record({ bodyBytes: number, timeMs: number }),
  tls: oneOf('auto', 'own', 'off'),
  router: optional(routerOptions),
  storage: optional(
    table(
      record<VolumeStorage>({
        copies: optional(number),
        failover: optional(oneOf('auto')),
        limitBytes: optional(number),
        plain: flag,
        backup: optional(oneOf(false)),
        log: flag,
        durability: optional(oneOf('synchronous', 'strict', 'off')),
        manualFailover: flag,
      }),
    ),
  ),
});

const markFields: Fields<Mark> = { serial: number, since: number };
const mark = record<Mark>(markFields);
const outcome = oneOf('running', 'done', 'failed', 'superseded');

const keptRelease = record<KeptRelease>({
  sources: optional(text),
  number,
  id: text,
  origin: optional(text),
  by: text,
  at: number,
  commit: optional(text),
  lineage: optional(record<At<KeptRelease, 'lineage'>>({ at: number, ancestors: text })),
  uncommitted: flag,
  note: optional(text),
  occasion,
  images: text,
  prepare: flag,
  served: flag,
  distrusted: flag,
  follows: optional(number),
  outcome: optional(outcome),
  left: optional(record<At<KeptRelease, 'left'>>({ to: number, at: number, snapshots: table(text) })),
});

const step = record<UpdateStep>({
  name: oneOf('close', 'access', 'save', 'prepare', 'once', 'start', 'watch', 'serve', 'back'),
  text,
  from: number,
  to: optional(number),
});

const taking = record<Taking>({ at: number, from: table(oneOf(true)) });

const update = record<UpdateState>({
  id: number,
  release: number,
  from: optional(number),
  careful: boolean,
  since: number,
  outcome,
  steps: list(step),
  failure: optional(
    record<At<UpdateState, 'failure'>>({ text, cause, container: optional(text), host: optional(text) }),
  ),
  successor: optional(record<At<UpdateState, 'successor'>>({ release: number, by: text })),
  phase: optional(oneOf('backing', 'prepare', 'once', 'first', 'switch', 'watch', 'rest', 'serve', 'back')),
  entered: number,
  job: optional(text),
  once: optional(
    table(
      record<OneOffState>({
        job: optional(text),
        done: optional(text),
        waits_for: optional(text),
        since: optional(number),
      }),
    ),
  ),
  mark: optional(mark),
  unready: optional(table(number)),
  restricting: optional(mark),
  blank: optional(table(oneOf(true))),
  may_discard: flag,
  stranded: optional(text),
  saving: optional(record<At<UpdateState, 'saving'>>({ label: text, volumes: list(text), required: flag })),
  unsaved: optional(text),
  with_data: flag,
  switched: flag,
  token: optional(text),
  history: optional(text),
  takes: optional(table(taking)),
});

const starterFields = { attempt: optional(number), by: optional(text), token: optional(text) };
const originFields: Fields<RunOrigin> = { ...starterFields, first: optional(number) };

const endedRun = record<EndedRun>({
  ...starterFields,
  run: optional(number),
  release: optional(number),
  host: optional(text),
  start: number,
  end: number,
  outcome: oneOf('done', 'failed', 'timeout', 'cancelled', 'unknown', 'missed'),
  cause,
  text,
  argv: optional(list(text)),
});

const instance = record<InstanceState>({
  ...originFields,
  argv: optional(list(text)),
  began: optional(number),
  overdue: optional(mark),
  cancel: optional(text),
  interrupted: flag,
  shut_down: flag,
  hostname_stem: optional(text),
  files: optional(
    record<KeptFiles>({
      id: text,
      run: number,
      from: optional(list(record<FormerFiles>({ process: text, id: text }))),
      written: optional(oneOf('nothing', 'files', 'data')),
      due: flag,
      leaving: optional(mark),
    }),
  ),
  excused_ends: optional(number),
  kind: optional(oneOf('job', 'prepare', 'once', 'run')),
  process: text,
  release: number,
  index: number,
  host: text,
  since: number,
  reason: text,
  ready: flag,
  was_ready: flag,
  of: optional(text),
  bare: flag,
  stand_in: optional(list(text)),
  finished: flag,
  sleep_after: optional(number),
  asleep: optional(number),
  waking: flag,
  sleep_obstacle: optional(text),
  port: optional(number),
  address: optional(text),
  ports: optional(list(text)),
  target: optional(number),
  detail: optional(text),
  misfit: optional(record<At<InstanceState, 'misfit'>>({ code: oneOf('other-collation', 'missing-extension'), text })),
  cause,
  failing: optional(number),
  shut: optional(number),
  lost: optional(number),
  replace: flag,
  leaving: optional(record<At<InstanceState, 'leaving'>>({ ...markFields, part: oneOf('doors', 'routes') })),
  stopping: optional(mark),
  held: flag,
  waits_for: optional(text),
  pending: optional(mark),
  on_leader: flag,
  expires: optional(number),
  result: optional(record<At<InstanceState, 'result'>>({ ok: boolean, text, cause })),
});

const process = record<ProcessState>({
  release: number,
  wanted: number,
  unplaced: optional(table(text)),
  obstacles,
  lacks_image: flag,
  busy: flag,
  outdated: flag,
  successor: optional(text),
  listens: optional(boolean),
  port: optional(number),
  answer: optional(record<At<ProcessState, 'answer'>>({ status: number, location: optional(text), routed: flag })),
});

const job = record<JobState>({
  timer: record({ at: text, next: optional(number), offset: optional(number) }),
  last: optional(record<At<JobState, 'last'>>({ start: number, end: number, ok: boolean, text, cause })),
  failures: optional(number),
  failing: optional(number),
  history: optional(list(endedRun)),
  suspended: optional(record<At<JobState, 'suspended'>>({ by: text, since: number })),
  queued: optional(record<QueuedRun>({ ...originFields, at: number })),
  upcoming: optional(number),
  skipped: flag,
  missed: optional(record<At<JobState, 'missed'>>({ at: number, noticed: number, reason: text })),
  unplaced: optional(table(text)),
  obstacles,
});

const volume = record<VolumeState>({
  id: text,
  generation: number,
  since: number,
  host: text,
  host_id: optional(text),
  used: optional(number),
  ahead: optional(table(oneOf(true))),
  unchecked: flag,
  witness: optional(record<At<VolumeState, 'witness'>>({ number, branch: text })),
  stopped: flag,
  branches: optional(list(record<Branch>({ id: text, from: number }))),
  claim: optional(oneOf('create', 'adopt', 'keep', 'empty', 'promote')),
  snapshot: optional(text),
  pending: optional(mark),
  lost: optional(oneOf('missing', 'copy', 'outdated', 'other', 'newer')),
  rival: optional(text),
  away: flag,
  obstacle: optional(text),
  unmounted: flag,
  awaited: optional(number),
  gap_generation: optional(number),
  copies: optional(table(oneOf('new', 'current', 'behind'))),
  damaged_copies: optional(table(number)),
  damaged: flag,
  fallback: optional(
    record<At<VolumeState, 'fallback'>>({ host: optional(text), obstacles: table(text), fenced: flag }),
  ),
  inspection: optional(
    record<At<VolumeState, 'inspection'>>({ token: text, at: number, host: optional(text), snapshot: optional(text) }),
  ),
  ...formerHosts,
  gap: optional(forkRecord),
  first_files: optional(
    record<At<VolumeState, 'first_files'>>({ process: text, id: text, image: text, update: number, served: flag }),
  ),
  unstopped: optional(table(mark)),
  moving: optional(
    record<MoveState>({
      token: text,
      from: text,
      to: text,
      phase: oneOf('copy', 'stop', 'promote'),
      count: number,
      entered: number,
      hurried: flag,
      patience: optional(number),
      runs: optional(record<At<MoveState, 'runs'>>({ names: list(text), since: number })),
      done: optional(mark),
    }),
  ),
  stayed: optional(record<At<VolumeState, 'stayed'>>({ to: text, text, cause: reason, at: number, hurried: flag })),
  recovered: optional(record<At<VolumeState, 'recovered'>>({ from: text, up_to: number, at: number, whole: flag })),
  lease: optional(text),
  unused_lease: optional(text),
  log: optional(
    record<At<VolumeState, 'log'>>({
      epoch: number,
      host: optional(text),
      state: oneOf('unprotected', 'synchronous', 'ending'),
      since: number,
      manual: flag,
      strict: flag,
      waiting: flag,
      lax: flag,
      voters: optional(number),
      ended: optional(
        record<At<At<VolumeState, 'log'>, 'ended'>>({
          host: text,
          why: oneOf('released', 'unfit', 'slow', 'unchecked', 'full', 'gap', 'damaged', 'refused', 'sealed'),
          at: number,
          count: number,
        }),
      ),
      chosen: optional(number),
      exposed: optional(number),
    }),
  ),
  replay: optional(record<At<VolumeState, 'replay'>>({ generation: number, epoch: optional(number) })),
  basis: optional(
    record<At<VolumeState, 'basis'>>({
      epoch: number,
      generation: number,
      won: optional(number),
      term: optional(number),
      from: text,
      from_id: optional(text),
    }),
  ),
  resumes: optional(number),
});

const order = record<VolumeOrder>({
  token: text,
  kind: oneOf('rename', 'remove', 'unremove', 'discard'),
  volume: text,
  id: optional(text),
  names: table(number),
  snapshot: optional(text),
  awaits: optional(number),
  pending: optional(mark),
  hosts: table(
    record<OrderedHost>({ name: text, silent: flag, failure: optional(text), busy: flag, since: optional(number) }),
  ),
});

const app = record<AppState>({
  filled: optional(table(record<Filling>({ at: number, from: text, process: text }))),
  name: text,
  revision: number,
  changed: number,
  numbered: number,
  runs: number,
  release: optional(number),
  previous: optional(number),
  since: optional(number),
  stopped: optional(number),
  halt: optional(
    record<At<AppState, 'halt'>>({
      by: text,
      since: number,
      token: optional(text),
      cause: optional(text),
      reason: optional(text),
      expires: optional(number),
    }),
  ),
  restricted: optional(list(text)),
  parked: optional(table(instance)),
  closed: optional(
    record<At<AppState, 'closed'>>({
      step: oneOf('stopping', 'updating', 'opening'),
      ...{ since: number, update: number, revision: number, mark, is_doubtful: flag },
      saving: optional(record<At<UpdateState, 'saving'>>({ label: text, volumes: list(text), required: flag })),
    }),
  ),
  starting: optional(record<At<AppState, 'starting'>>({ since: number, mark: optional(mark), serves: flag })),
  detached: optional(list(endedRun)),
  paused: optional(record<At<AppState, 'paused'>>({ message: text, since: number })),
  lock: optional(record<At<AppState, 'lock'>>({ by: text, reason: text, since: number })),
  sites: optional(record<At<AppState, 'sites'>>({ names: list(text), here: text })),
  standby: optional(standby),
  ended_pairs: optional(table(endedPair)),
  turn: optional(number),
  history: optional(text),
  copied: optional(
    record<At<AppState, 'copied'>>({
      sources: table(routerOptions),
      access: optional(oneOf('source', 'own', 'login', 'password', 'closed', 'public')),
      password: optional(text),
      mark,
      dormant: flag,
    }),
  ),
  opened: flag,
  expiry: optional(record<At<AppState, 'expiry'>>({ at: number, afterMs: number })),
  removing: flag,
  wipe: flag,
  was_wiped: flag,
  doubled: optional(table(oneOf(true))),
  renamed: optional(table(text)),
  dropped: optional(table(number)),
  removals: optional(table(record<Removal>({ id: text, generation: number }))),
  source_volumes: optional(table(text)),
  hostname_stems: optional(table(text)),
  orders: optional(list(order)),
  removed: flag,
  releases: list(keptRelease),
  specs: table(release),
  purged: optional(number),
  old_files: optional(record<At<AppState, 'old_files'>>({ image: text, static: table(text), expires: number })),
  updates: list(update),
  actions: optional(
    list(
      record<KeptAction>({
        revision: number,
        at: number,
        action: oneOf(
          'deploy',
          'switch',
          'rollback',
          'scale',
          'restart',
          'pause',
          'resume',
          'remove',
          'lock',
          'unlock',
          'distrust',
          'stop',
          'start',
          'run-detached',
          'run-job',
          'cancel-job',
          'suspend-job',
          'resume-job',
          'site-switch',
          'site-arrival',
          'site-return',
          'takeover',
          'taken-over',
        ),
        by: optional(text),
        process: optional(text),
        instances: optional(number),
        site: optional(text),
        expired: flag,
      }),
    ),
  ),
  instances: table(instance),
  processes: table(process),
  jobs: table(job),
  doors: table(number),
  side_doors: optional(table(number)),
  scaled: table(
    record<Each<AppState['scaled']>>({ count: number, by: text, manifest: optional(number), range: optional(text) }),
  ),
  sizes: optional(table(size)),
  adjustments: optional(list(adjustment)),
  feedback: optional(table(feedback)),
  regression: optional(regression),
  volumes: table(text),
  identities: table(volume),
  backup_stops: optional(
    table(record<BackupStop>({ token: text, volumes: list(text), granted: flag, obstacle: optional(text) })),
  ),
  survey: optional(mark),
  taken: optional(table(taking)),
  moved: optional(table(text)),
  delegated: optional(table(list(text))),
});

const host = record<HostState>({
  returning: flag,
  id: optional(text),
  proxies: optional(text),
  address: text,
  router: optional(number),
  strict: flag,
  architecture: optional(text),
  stopped: flag,
  shutting_down: flag,
  pool: flag,
  lost: optional(number),
  silence: optional(
    record<Silence>({
      since: number,
      doubted: optional(number),
      presence: optional(oneOf('serving', 'running', 'absent')),
    }),
  ),
  tunnel: optional(
    record<TunnelState>({
      address: text,
      key: optional(text),
      stage: oneOf('trying', 'carrying', 'only'),
      mark: optional(mark),
    }),
  ),
});

export const validateAppsState = validator(
  'AppsState',
  record<AppsState>({
    apps: table(app),
    drill: flag,
    format: optional(number),
    hosts: table(host),
    removed: optional(table(host)),
    domain: optional(text),
    serial: number,
    wake: optional(number),
    side_door: optional(number),
    connections: optional(
      table(record<ConnectionState>({ app: text, target: text, allowed: boolean, ended: flag, by: text, at: number })),
    ),
    ui: optional(
      record<At<AppsState, 'ui'>>({
        mark,
        domain: optional(text),
        since: optional(number),
        port: optional(number),
        allow: optional(list(text)),
      }),
    ),
    balance: optional(balance),
    images: optional(
      record<At<AppsState, 'images'>>({
        zones: table(text),
        unable: table(oneOf(true)),
        refusing: table(table(oneOf(true))),
        awaited: table(table(number)),
      }),
    ),
  }),
);

export const refusalCodes: readonly RefusalCode[] = [
  ...([
    'no-app',
    'no-action',
    'invalid',
    'not-found',
    'forbidden',
    'limit',
    'conflict',
    'busy',
    'unavailable',
  ] as const),
  ...([
    'no-place',
    'needs-consent',
    'may-run',
    'locked',
    'stopped',
    'other-site',
    'site-answers',
    'older-command',
    'newer-format',
  ] as const),
];

/** Throws unless the answer to an action or a plan has a code exactly if it is a refusal. */
export function validateAnswer(answer: unknown): void {
  const { error, refusal = error, code } = (answer ?? {}) as { error?: string; refusal?: string; code?: RefusalCode };
  if (refusal ? !refusalCodes.some((each) => each === code) : code !== undefined)
    throw new Error(`the code of this answer is wrong: ${JSON.stringify(answer)}`);
}
