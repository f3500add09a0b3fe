import type { JobCause } from '../../../apps/model/job-warnings.ts';
import type { WayOut } from '../../../apps/storage/model/volume-view.ts';
import { advice, stellwerk } from '../../../base/advice.ts';
import { kind } from '../model/declaration.ts';
import type { Remedy } from '../model/remedy.ts';

interface OfApp {
  readonly app: string;
}

interface Placed extends OfApp {
  /** The hosts that could help if they were not drained. */
  readonly drained?: readonly string[] | undefined;
}

interface OfJob extends Placed {
  readonly job: string;
  /** The run that has caused it. Absent: the job cannot start. */
  readonly cause?: JobCause | undefined;
}

/** Doors, nginx, instances and copies need a moment to follow a change of the schedule. */
const afterMs = 10_000;

const seeApp = ({ app }: OfApp) => advice`See ${stellwerk('status', app)} and ${stellwerk('logs', app)}`;

const runOf = ({ app, job, cause }: OfJob): string => `${app}/${job}${cause?.run === undefined ? '' : `.${cause.run}`}`;
const runJob = ({ app, job }: OfJob) => stellwerk('jobs', 'run', `${app}/${job}`);

const undrain = ({ drained = [] }: Placed) => drained.map((host): Remedy => ({ action: 'undrain', host }));
const rollBack = ({ app }: OfApp): readonly Remedy[] => [{ action: 'roll-back', app }];
const runAgain = ({ app, job, cause }: OfJob): readonly Remedy[] => [
  { action: 'run-job', app, job, ...(cause?.lostOn !== undefined && { lostOn: cause.lostOn }) },
];

const ofCopy = {
  severity: 'warning',
  afterMs,
  page: 'app',
  advice: ({ app }: OfApp) => advice`See ${stellwerk('status', app)} and docs/concepts/copies.md.`,
} as const;

export const appKinds = {
  'app-stopped': kind<OfApp>({
    severity: 'error',
    page: 'app',
    advice: ({ app }) =>
      advice`Check its secrets first, because a deployment gets them. For its releases, see: ${stellwerk('status', app)}`,
    remedies: rollBack,
    manual: 'no release of an app serves, because its last one depends on a [stolen key](team.md#a-stolen-key)',
  }),
  'app-degraded': kind<Placed & { readonly ready: number; readonly hung?: string | undefined }>({
    severity: 'warning',
    afterMs,
    except: { applies: ({ ready }) => ready === 0, severity: 'error', manual: 'if no instance is ready' },
    page: 'app',
    causes: { appFailureRank: 6 },
    advice: (about) =>
      about.hung === undefined
        ? seeApp(about)
        : advice`See ${stellwerk('logs', about.app)}. If the program hangs: ${stellwerk('restart', about.hung)}`,
    remedies: undrain,
    manual: 'a process of an [app](deploy.md) lacks ready instances',
  }),
  'app-regression': kind<OfApp>({
    severity: 'error',
    page: 'app',
    causes: { appFailureRank: 7 },
    advice: seeApp,
    remedies: rollBack,
    manual: 'the errors of an app have [risen after an update](deploy-scaling.md#errors-after-an-update)',
  }),
  'private-files-served': kind<OfApp>({
    severity: 'error',
    page: 'app',
    advice: () =>
      advice`These files may have been public, so revoke the passwords and keys in them. Remove them from a site, or write "build: ." into stellwerk.yaml for a program. If they are meant to be public, name their folder there, as in "static: {/: .}". Then run in the project: ${stellwerk('deploy')}`,
    manual: 'the [static files](deploy-routing.md#private-files) of an app include the source of a program, or keys',
  }),
  'job-failing': kind<OfJob>({
    severity: 'warning',
    page: 'app',
    isOutage: true,
    advice(job) {
      if (job.cause === undefined) return advice`See ${stellwerk('status', job.app)}`;
      const [{ lostOn, isRepeated }, log] = [job.cause, stellwerk('jobs', 'logs', runOf(job))];
      if (isRepeated)
        return advice`Read its log with ${log}. Another run is under way, and ends this problem if it succeeds: ${stellwerk('jobs', 'history', `${job.app}/${job.job}`)}`;
      return lostOn === undefined
        ? advice`Read its log with ${log} and correct the cause. Then start it again: ${runJob(job)}`
        : advice`It may have done a part or all of its work, or still run on ${lostOn}. While that host answers, ${log} shows how far it got. If it is safe to repeat: ${runJob(job)}`;
    },
    remedies: (job) => (job.cause === undefined ? undrain(job) : job.cause.isRepeated ? [] : runAgain(job)),
    manual:
      'a [job](jobs.md#problems) that runs hourly or less often has failed, another one has failed twice in a row, or no host can take it',
  }),
  'job-missed': kind<OfJob>({
    severity: 'warning',
    isOutage: true,
    page: 'app',
    advice: (job) => advice`To make up for it: ${runJob(job)}`,
    remedies: runAgain,
    manual: 'a start of a job was not possible within an hour',
  }),
  'job-skipped': kind<OfJob>({
    severity: 'warning',
    // A new leader needs a moment to learn that the run has ended.
    afterMs,
    page: 'app',
    advice: (job) =>
      advice`Read its log with ${stellwerk('jobs', 'logs', runOf(job))} and limit such runs with timeout in stellwerk.yaml. To end this one: ${stellwerk('jobs', 'cancel', runOf(job))}`,
    remedies: ({ app, job, cause }) =>
      cause?.run === undefined ? [] : [{ action: 'cancel-run', app, job, run: cause.run }],
    manual: 'a run of a job has held up two starts, or one for an hour',
  }),
  'app-host': kind({
    severity: 'error',
    afterMs,
    page: 'host',
    advice: advice`Run ${stellwerk('doctor')} there.`,
    manual: 'a host that is set up for apps has no working internal proxy, or cannot create or delete a volume',
  }),
  router: kind<{ readonly renewable?: string | undefined }>({
    severity: 'warning',
    afterMs,
    page: 'host',
    advice: 'See docs/reference/deploy-routing.md.',
    remedies: ({ renewable: domain }) => (domain === undefined ? [] : [{ action: 'renew-certificate', domain }]),
    manual: 'nginx or a certificate has a problem',
  }),
  'volume-lost': kind<OfApp & { readonly way?: WayOut | undefined }>({
    severity: 'error',
    page: 'app',
    causes: { appFailureRank: 4 },
    advice: seeApp,
    remedies({ app, way }) {
      if (way === undefined) return [];
      const { volume, data, drained } = way;
      return [
        ...undrain({ app, drained }),
        data === 'copy' ? { action: 'continue-volume', app, volume } : { action: 'restore', app },
      ];
    },
    manual:
      'a [volume](volumes.md#when-a-volume-is-lost) of an app is missing, is an outdated or unconfirmed copy, or is on a lost host',
  }),
  'copy-behind': kind<OfApp>({
    ...ofCopy,
    manual: 'the [copy of a volume](copies.md#copies) has lacked writes for more than a minute',
  }),
  'copy-missing': kind<OfApp>({
    ...ofCopy,
    manual: 'the host of a copy is lost, or a volume cannot have the copies that its manifest asks for',
  }),
};
