// Decides whether a cluster is as healthy as before an upgrade.

import { isKind } from '../../agent/problems/kinds/all.ts';
import { hasFailed } from '../../apps/model/job-view.ts';
import { ungrouped } from '../../apps/model/ungrouped-problems.ts';
import type { WaitClock } from '../../client/clock.ts';
import type { ClusterStatus } from './status.ts';

export interface Fault {
  /** Stays the same while the fault lasts. */
  readonly key: string;
  readonly text: string;
  readonly isWarning: boolean;
  /** The app has a process without any ready instance. */
  readonly downApp?: string;
  /** Requests to the app fail. */
  readonly erringApp?: string;
  /** It usually ends by itself, but that may take minutes. */
  readonly isPassing?: true;
}

/** The work on the hosts causes these itself, or they say nothing about its success. */
const ignoredKinds = [
  'version-difference',
  'keys-changing',
  'job-failing',
  'private-files-served',
  'data-split',
] as const;

/** This alert rule fires for minutes after the planned stop of an app. */
export const requestErrors = 'app-errors';

const error = (key: string, text: string): Fault => ({ key, text, isWarning: false });

/** After an interrupted command, the agents may just have restarted. With `--network wan`, an election then takes half a minute. */
const election = { isPassing: true } as const;

/**
 * `status` is the view of the host `asked`, or why it has none. Agents report a missing leader, host or instance as a
 * problem only after some seconds, so these are also read from the state itself.
 */
export function faultsOf(asked: string, status: ClusterStatus | string): readonly Fault[] {
  if (typeof status === 'string') return [error(`host ${asked}`, `${asked}: ${status}`)];
  const { leader, nodes, apps, problems } = status;
  return [
    ...(leader === null ? [{ ...error('leader', 'the cluster has no leader'), ...election }] : []),
    ...nodes
      .filter(({ liveness, reachable }) => liveness !== 'alive' || !reachable)
      .map(({ hostname }) => error(`host ${hostname}`, `${hostname} does not answer ${asked}`)),
    ...apps
      .filter(({ removing }) => !removing)
      .flatMap(({ name, processes }) => processes.map((each) => ({ ...each, app: name, name: `${name}/${each.name}` })))
      .filter(({ ready, wanted }) => ready < wanted)
      .map(({ app, name, ready, wanted }) => ({
        ...error(`process ${name}`, `${name} has ${ready} of ${wanted} ready instances`),
        ...(ready === 0 && { downApp: app }),
      })),
    // A failed run becomes a problem only after a delay, so the work would seem to cause an earlier failure.
    ...apps.flatMap(({ name: app, jobs = [] }) =>
      jobs.filter(hasFailed).map(({ name }) => ({
        key: `job ${app}/${name}`,
        text: `the last run of the job ${app}/${name} has failed`,
        isWarning: true,
      })),
    ),
    // A group of problems can change while its members stay.
    ...ungrouped(problems)
      .filter((problem) => !ignoredKinds.some((kind) => isKind(problem, kind)))
      .map(({ kind, severity, message, host, sandbox, role, app }) => ({
        ...(kind === requestErrors && app && { erringApp: app }),
        ...(kind === 'no-leader' && election),
        // Whether the problem of an image names its app is no sign of health.
        key: [kind, severity, host, sandbox, kind.startsWith('image-') ? null : role].join(' '),
        text: `${host === null ? '' : `${host}: `}${message} (${kind})`,
        isWarning: severity === 'warning',
      })),
  ];
}

/** Returns each fault once, without those of `known`. */
export function newFaults(faults: readonly Fault[], known: readonly Fault[]): readonly Fault[] {
  const byKey = new Map(faults.map((fault) => [fault.key, fault]));
  for (const { key } of known) byKey.delete(key);
  // The errors of an app that was down appear on each router, and with each visitor.
  return [...byKey.values()].filter(
    ({ erringApp }) => !erringApp || !known.some(({ downApp }) => downApp === erringApp),
  );
}

/** Each look starts Node.js on two hosts, which need their processors for the restart. */
export const lookEveryMs = 2_000;

export interface Patience {
  /** For how long there must be no fault. */
  readonly watchMs: number;
  /** From then on, a fault is final. */
  readonly deadlineMs: number;
}

/** Returns the faults that are there after the deadline, or none as soon as the watch has passed without any. */
export async function lastingFaults(
  look: () => Promise<readonly Fault[]>,
  { watchMs, deadlineMs }: Patience,
  clock: WaitClock,
): Promise<readonly Fault[]> {
  const start = clock.nowMs();
  let fineSince: number | null = null;
  for (;;) {
    const faults = await look();
    const now = clock.nowMs();
    fineSince = faults.length === 0 ? (fineSince ?? now) : null;
    if (fineSince === null ? now - start >= deadlineMs : now - fineSince >= watchMs) return faults;
    await clock.sleep(lookEveryMs);
  }
}
