// What people are told about synchronous commits.
import type { DurabilityView } from '../../model/api.ts';
import type { LogEnd, LogState } from '../../model/durability.ts';
import { type AppState, identityOf, volumesOf } from '../../model/state.ts';
import type { VolumeState } from '../../model/volume-state.ts';

/** Whether the volume is meant to continue on another host without the operator. */
export function failsOver({ log, lease }: Pick<VolumeState, 'log' | 'lease'>): boolean {
  return log === undefined || log.state === 'ending' ? lease !== undefined : !log.manual;
}

export function durabilityView(log: LogState | undefined): DurabilityView | undefined {
  if (log === undefined || log.state === 'ending') return undefined;
  const isWaiting = log.strict && (log.waiting || log.state !== 'synchronous');
  return {
    mode: log.strict ? 'strict' : 'synchronous',
    state: log.lax ? 'unprotected' : isWaiting ? 'waiting' : log.state,
    receiver: log.host ?? null,
  };
}

const ends: Readonly<Record<LogEnd, string>> = {
  released: 'has not answered in time',
  unfit: 'cannot take over any more',
  slow: 'has not caught up',
  unchecked: 'may lack commits that only removed hosts knew of',
  full: 'has no room for the log',
  gap: 'has missed a part of the log',
  damaged: 'has lost a part of the log',
  refused: 'cannot log in: pg_hba.conf must admit the role stellwerk_agent to the database postgres from other hosts',
  sealed: 'has begun a failover that was taken back',
};

export function endText({ host, why }: NonNullable<LogState['ended']>): string {
  return `${host} ${ends[why]}`;
}

export interface LogWarning {
  readonly kind: 'commits-unprotected' | 'commits-waiting';
  /** `APP/VOLUME` */
  readonly subject: string;
  readonly text: string;
  /** It usually passes within a minute, as after a first start, a move or the restart of a host. */
  readonly isTransient: boolean;
}

function causeOf({ host, waiting, ended, state, lax }: LogState): string {
  if (lax)
    return 'A setting of the server switches off synchronous_commit or fsync, or sets synchronous_standby_names. Remove it, or write "durability: off"';
  const next =
    host === undefined
      ? 'No other host with a current copy can take over yet'
      : `${host} ${waiting ? 'does not answer' : 'is catching up'}`;
  return ended && state !== 'synchronous' ? `${endText(ended)}. ${next}` : next;
}

function warningOf(subject: string, log: LogState): LogWarning | undefined {
  const state = durabilityView(log)?.state;
  const isTransient = log.ended === undefined && log.state !== 'synchronous' && !log.lax;
  const unprotected = { kind: 'commits-unprotected', subject, isTransient } as const;
  if (state === undefined) return undefined;
  if (state === 'waiting') {
    const text = `The commits of ${subject} wait for a second host. ${causeOf(log)}.`;
    return { kind: 'commits-waiting', subject, isTransient, text };
  }
  if (state === 'unprotected') {
    const text = `The commits of ${subject} are unprotected, and it cannot fail over. ${causeOf(log)}.`;
    return { ...unprotected, text };
  }
  const text = `${subject} cannot fail over now, because its receiver ${log.host} could not run the database.`;
  return log.exposed === undefined ? undefined : { ...unprotected, isTransient: true, text };
}

/** A database that does not run has no commits. */
export function logWarnings(app: AppState): readonly LogWarning[] {
  return Object.keys(app.volumes).flatMap((name) => {
    const { log, away, lost } = identityOf(app, name) ?? {};
    if (log === undefined || away || lost) return [];
    const isUsed = Object.values(app.instances).some(
      (each) => each.was_ready && !each.kind && volumesOf(app, each).includes(name),
    );
    return (isUsed && warningOf(`${app.name}/${name}`, log)) || [];
  });
}

/** Names the receiver while no warning does. */
export function receiverHints(app: AppState): readonly string[] {
  return Object.keys(app.volumes).flatMap((name) => {
    const { log, away, lost } = identityOf(app, name) ?? {};
    const isWell = durabilityView(log)?.state === 'synchronous' && log?.exposed === undefined && !away && !lost;
    return isWell ? `${log?.host} has all commits of the volume "${name}".` : [];
  });
}
