import { droppedText } from '../../verwalter/decide/guard.ts';
import type { ErrorKind } from '../../verwalter/verwalter.ts';
import { declared } from './kinds/all.ts';
import type { Declared } from './model/declaration.ts';
import type { NodeFacts } from './model/facts.ts';
import type { Finding } from './model/problem.ts';

export function renderFindings({ verwalter }: Pick<NodeFacts, 'verwalter'>): readonly Finding[] {
  return verwalter.roles.flatMap(({ role, state, error }): readonly Finding[] => {
    switch (state) {
      case 'rendered':
        return [];
      case 'failed':
        return [renderFailed(role, error ?? 'unknown reason')];
      case 'orphaned':
        return [renderFailed(role, 'it has left this host and is not removed yet', { hasLeft: true })];
      default:
        return state satisfies never;
    }
  });
}

function renderFailed(role: string, error: string, { hasLeft = false } = {}): Finding {
  return {
    ...declared('render-failed', { hasLeft }),
    subject: role,
    message: `Role ${role} cannot be rendered: ${error}`,
    role,
  };
}

export function heldFindings({ verwalter: { held } }: Pick<NodeFacts, 'verwalter'>): readonly Finding[] {
  if (held === null) return [];
  if (held.apps !== undefined) {
    const message = `The scheduler ${droppedText(held.apps)}, so its schedule is held back. The apps keep running, but get no deployment or failover`;
    return [{ ...declared('apps-dropped'), host: null, message }];
  }
  return [
    {
      ...declared('schedule-held'),
      host: null,
      message: `A new schedule would stop ${held.before - held.after} of ${held.before} instances at once, so it is held back`,
    },
  ];
}

export function lostFindings({ verwalter: { lost } }: Pick<NodeFacts, 'verwalter'>): readonly Finding[] {
  if (lost === undefined) return [];
  const message =
    'The stored schedule is missing or damaged, and no host that answers has one. Containers keep running, but nothing is deployed or moved';
  return [{ ...declared('schedule-lost', lost), message }];
}

/** The finding for each kind of error. Null: another check reports it. */
const errorKinds: Readonly<Record<ErrorKind, Declared | null>> = {
  scheduler_load: declared('scheduler-error', { step: 'load' }),
  scheduler: declared('scheduler-error', { step: 'round' }),
  query: declared('scheduler-error', { step: 'query' }),
  runtime: declared('metadata-error'),
  machine: declared('metadata-error'),
  fetch: declared('schedule-missing'),
  storage: declared('storage-error', { of: 'state' }),
  recordings: declared('storage-error', { of: 'recordings' }),
  metrics: declared('metrics-missing'),
  guard: null,
  schedule_lost: null,
};

export function errorFindings({ verwalter: { errors, limits } }: Pick<NodeFacts, 'verwalter'>): readonly Finding[] {
  return Object.entries(errors).flatMap(([part, message]) => {
    const about = errorKinds[part as ErrorKind] ?? null;
    if (about === null) return [];
    const isLate = limits?.[part as ErrorKind] === 'time';
    return [{ ...(isLate ? declared('scheduler-error', { step: 'time' }) : about), subject: part, message }];
  });
}
