// Decides what `stellwerk hosts reboot` does with each host, and what it says when it stops.

import type { RebootMark } from '../../../agent/drain/model/api.ts';
import { type Fault, faultsOf, requestErrors } from '../health.ts';
import { isMember, type NamedHost, refuseIfAny } from '../refusals.ts';
import type { ClusterStatus } from '../status.ts';
import { type RebootOptions, rebootCommandText, silenceMs } from './options.ts';

/** The reason that people read in its drains and silences. */
export const rebootReason = 'hosts reboot';

export interface RebootStatus extends ClusterStatus {
  /** By host. Only `hosts upgrade` meets hosts that do not print it. */
  readonly reboots?: Readonly<Record<string, RebootMark>>;
}

export interface SeenHost<Host> {
  readonly host: Host;
  /** Or why its agent does not answer. */
  readonly status: RebootStatus | string;
  /** Changes with each boot. */
  readonly boot: string;
  /** The command runs on this host. */
  readonly isLocal: boolean;
}

export interface Step<Host> extends Pick<SeenHost<Host>, 'host' | 'isLocal'> {
  /** An earlier command has drained it. */
  readonly isUnfinished: boolean;
  /** That command has also rebooted it. */
  readonly hasRebooted: boolean;
}

/** Throws NothingChanged. */
export function planReboot<Host extends NamedHost>(all: readonly SeenHost<Host>[]): readonly Step<Host>[] {
  const seen = all.map(({ status }) => status).find((status) => typeof status !== 'string');
  refuseIfAny(
    all.flatMap(({ host, status }): string | readonly string[] => {
      if (!isMember(host)) return `${host.target}: it is in no cluster`;
      return seen === undefined ? `${host.target}: ${status}` : [];
    }),
  );
  const marks = new Map(Object.entries(seen?.reboots ?? {}));
  refuseIfAny(
    [...marks.keys()]
      .filter((name) => !all.some(({ host }) => host.hostname === name))
      .map(
        (name) => `another command has begun to reboot ${name}. Name it too, or run: stellwerk hosts undrain ${name}`,
      ),
  );
  return all.map(({ host, boot, isLocal }) => {
    const mark = marks.get(host.hostname);
    return { host, isLocal, isUnfinished: mark !== undefined, hasRebooted: (mark?.boot ?? boot) !== boot };
  });
}

/** No host may go down while a volume has only one current disk. A repeated command would accept a mere warning. */
export function faultsWithCopies(asked: string, status: ClusterStatus | string): readonly Fault[] {
  if (typeof status === 'string') return faultsOf(asked, status);
  const problems = status.problems.filter(({ kind, silencedUntil }) => kind !== requestErrors || !silencedUntil);
  const late = status.apps.flatMap(({ name: app, storage = [] }) =>
    storage.flatMap(({ name, copies }) =>
      copies
        .filter(({ state }) => state !== 'current')
        .map(({ host }) => ({
          key: `copy ${app}/${name} ${host}`,
          text: `the copy of ${app}/${name} on ${host} is not current`,
          isWarning: false,
          isPassing: true as const,
        })),
    ),
  );
  return [...faultsOf(asked, { ...status, problems }), ...late];
}

/** What keeps a host from getting work again. Apps may be waiting for just that. */
export function faultsOfHosts(asked: string, status: ClusterStatus | string): readonly Fault[] {
  if (typeof status === 'string') return faultsOf(asked, status);
  const problems = status.problems.filter(({ host, app }) => host === asked && !app);
  return faultsOf(asked, { ...status, apps: [], problems });
}

/** For the host that runs the command. If it was drained before, a second command would reboot it again. */
export function localNotice({ target }: NamedHost, staysDrained: boolean, options: RebootOptions): string {
  const rest = staysDrained
    ? `The host stays drained, as before. The silences end by themselves within ${Math.ceil(silenceMs(options) / 60_000)} minutes; "stellwerk alerts" lists them`
    : `To finish afterwards: ${rebootCommandText(options, [target])}`;
  return `this command ends with its host. ${rest}`;
}

export interface Progress {
  /** The names of the hosts that have rebooted and are not drained by this command. */
  readonly done: readonly string[];
  readonly left: readonly NamedHost[];
  /** The host that the command has drained or is rebooting. */
  readonly current: {
    readonly name: string;
    readonly staysDrained: boolean;
    readonly isDown: boolean;
    /** The drain was asked for, but has not answered. */
    readonly isUnsure?: true;
  } | null;
}

/** The state in which the command leaves the hosts, and the ways on. */
export function stopLines({ done, left, current }: Progress, options: RebootOptions): readonly string[] {
  const again = rebootCommandText(
    options,
    left.map(({ target }) => target),
  );
  const { name, staysDrained, isDown, isUnsure } = current ?? {};
  return [
    `Finished: ${done.join(', ') || 'no host'}.${current === null ? '' : ` ${name} ${isUnsure ? 'may be' : 'stays'} drained.`}`,
    ...(left.length === 0 ? [] : [`To continue${isDown ? ` when ${name} is back` : ''}: ${again}`]),
    ...(current === null || staysDrained ? [] : [`To give it work again instead: stellwerk hosts undrain ${name}`]),
  ];
}
