import type { ErrorKind } from '../../verwalter/verwalter.ts';
import type { NodeFacts } from './facts.ts';
import type { Finding } from './problem.ts';

/** A role that has left the node is removed within this time. */
const removalMs = 30_000;

export function renderFindings({ verwalter }: Pick<NodeFacts, 'verwalter'>): readonly Finding[] {
  return verwalter.roles.flatMap(({ role, state, error }): readonly Finding[] => {
    switch (state) {
      case 'rendered':
        return [];
      case 'failed':
        return [renderFailed(role, error ?? 'unknown reason')];
      case 'orphaned':
        return [
          {
            ...renderFailed(role, 'it has left this host and is not removed yet'),
            severity: 'warning',
            afterMs: removalMs,
          },
        ];
      default:
        return state satisfies never;
    }
  });
}

export function renderFailed(role: string, error: string): Finding {
  return {
    kind: 'render-failed',
    severity: 'error',
    subject: role,
    message: `Role ${role} cannot be rendered: ${error}`,
    role,
    advice: 'Correct what the message names. The host tries again by itself.',
  };
}

export function heldFindings({ verwalter: { held } }: Pick<NodeFacts, 'verwalter'>): readonly Finding[] {
  if (held === null) return [];
  return [
    {
      kind: 'schedule-held',
      severity: 'error',
      host: null,
      message: `A new schedule would stop ${held.before - held.after} of ${held.before} instances at once, so it is held back`,
      advice: 'Apply or discard it, on the page Roles or with POST /v1/guard.',
    },
  ];
}

/** The finding for each kind of error. Null: another check reports it. */
const errorKinds: Readonly<Record<ErrorKind, Pick<Finding, 'kind' | 'severity' | 'advice' | 'afterMs'> | null>> = {
  scheduler_load: {
    kind: 'scheduler-error',
    severity: 'error',
    advice: 'Correct the scheduler. To check it: stellwerk verwalter check DIR',
  },
  scheduler: {
    kind: 'scheduler-error',
    severity: 'error',
    advice: 'The last schedule stays. Correct the scheduler or its metadata; its log: GET /v1/scheduler_debug_info',
  },
  query: { kind: 'scheduler-error', severity: 'error', advice: 'Correct query.lua. What was rendered stays.' },
  runtime: { kind: 'metadata-error', severity: 'error', advice: 'Correct the file. Its last valid content is used.' },
  machine: { kind: 'metadata-error', severity: 'error', advice: 'Correct the file. Its last valid content is used.' },
  fetch: {
    kind: 'schedule-missing',
    severity: 'error',
    afterMs: 10_000,
    advice: 'This host keeps its last schedule. Check that it reaches the other hosts by TCP.',
  },
  storage: { kind: 'storage-error', severity: 'error', advice: 'Check the disk and the owner of the folder.' },
  recordings: { kind: 'storage-error', severity: 'warning', advice: 'Check the disk and the owner of the folder.' },
  metrics: {
    kind: 'metrics-missing',
    severity: 'warning',
    afterMs: 10_000,
    advice: 'The scheduler runs without these metrics. Check the hosts that the message names.',
  },
  guard: null,
};

export function errorFindings({ verwalter: { errors } }: Pick<NodeFacts, 'verwalter'>): readonly Finding[] {
  return Object.entries(errors).flatMap(([part, message]) => {
    const about = errorKinds[part as ErrorKind] ?? null;
    return about === null ? [] : [{ ...about, subject: part, message }];
  });
}
