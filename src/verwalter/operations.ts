import { join } from 'node:path';
import type { Configuration } from './configuration/configuration.ts';
import { isStranded } from './decide/loss.ts';
import type { State } from './decide/state.ts';
import type { ErrorBoard } from './error-board.ts';
import type { Policy } from './policy.ts';
import type { Peers } from './ports.ts';
import { planRoles } from './render/plan.ts';
import { nameInSchedule } from './render/variables.ts';
import { startEmptyFileOf } from './schedule/storage.ts';
import type { Services } from './services.ts';
import type { Shell } from './shell.ts';
import type { Verwalter, VerwalterStatus } from './verwalter.ts';

export interface NodeParts {
  readonly policy: Policy;
  readonly peers: Peers;
  readonly storageDir: string;
  readonly shell: Shell;
  readonly services: Services;
  readonly configuration: Configuration;
  readonly errors: ErrorBoard;
  readonly log: (line: string) => void;
}

/** What the agent and its routes can ask of a running node. */
export function operationsOf(parts: NodeParts): Omit<Verwalter, 'onChange' | 'stop'> {
  const { policy, peers, shell, configuration, errors, log } = parts;
  const { renderer, queries, timeTravel } = parts.services;
  const { state, dispatch, tracker } = shell;
  const ownRound = () => (state().leadership.role === 'leader' ? shell.rounds.last() : null);
  return {
    policy,
    timeTravel,
    status: () => statusOf(parts),
    counts: () => ({ ...shell.counts(), errorsOccurred: errors.occurred(), rolesFailed: renderer.status().failures }),
    schedule: () => state().lastKnown,
    scheduleByHash: (hash) => state().store.find((schedule) => schedule.hash === hash) ?? null,
    lastInput: () => ownRound()?.input ?? null,
    lastLog: () => ownRound()?.log ?? null,
    pendingActions: () => state().actions,
    actionState(id) {
      if (shell.isUnderWay(id) || state().actions.some((action) => action.id === id)) return 'pending';
      return tracker.wasAccepted(id) ? 'done' : 'unknown';
    },
    act(request) {
      const { leadership } = state();
      if (leadership.role === 'follower') {
        const leader = peers.members().find((member) => member.id === leadership.leaderId);
        if (leader !== undefined) return Promise.resolve({ leader: leader.addr });
      }
      return tracker.act(request);
    },
    decideHeld(decision, hash) {
      const held = heldOf(state());
      if (held === null) return 'the guard of this host holds no schedule';
      if (held.hash !== hash) return `the guard holds ${held.hash}`;
      dispatch({ kind: 'guard', decision, hash });
      return null;
    },
    async rolesData() {
      const schedule = state().lastKnown;
      const told = schedule === null ? null : await queries.renderRoles(schedule, '', schedule.data);
      const plans =
        schedule === null ? [] : planRoles(schedule.data, nameInSchedule(schedule.data, peers.self), [], told);
      const rendered = plans.flatMap((plan) => ('error' in plan ? [] : [[plan.role, plan.variables] as const]));
      const names = new Set([...plans.map((plan) => plan.role), ...(told?.kept ?? [])]);
      return { to_render: Object.fromEntries(rendered), all_roles: [...names].sort() };
    },
    query: (path, body) => queries.query(state().lastKnown, path, body),
    renderLog: (role) => renderer.log(role),
    renderLogNames: () => renderer.logNames(),
    forceRender: () => renderer.force(),
    recheckRender: () => renderer.recheck(),
    metadata: () => ({ runtime: configuration.runtime(), machine: configuration.machine() }),
    rereadMetadata: () => configuration.rereadMetadata(),
    schedulerKind() {
      const main = configuration.sources()?.files['main.lua'];
      if (main === undefined) return null;
      return main === policy.library.main ? 'included' : 'own';
    },
    hurry: (kind = 'ready') => dispatch({ kind }),
    reported: (leaderId, error) => dispatch({ kind: 'reported', leaderId, error }),
    standAside(reason) {
      if (state().sitsOutUntilMs !== null) return;
      log(reason);
      dispatch({ kind: 'stand-aside' });
    },
  };
}

function statusOf({ shell, services, configuration, errors, storageDir }: NodeParts): VerwalterStatus {
  const state = shell.state();
  const rendered = services.renderer.status();
  return {
    leadership: state.leadership,
    phase: state.phase.kind,
    scheduleStatus: scheduleStatus(state),
    stamp: shell.stamp(),
    renderedHash: rendered.renderedHash,
    failedRoles: rendered.failedRoles,
    roles: rendered.roles,
    errors: Object.fromEntries(errors.all()),
    ...(errors.limits().size > 0 && { limits: Object.fromEntries(errors.limits()) }),
    warnings: shell.rounds.warnings(),
    schedulerHash: configuration.sources()?.hash ?? null,
    lastRound: shell.rounds.last()?.summary ?? null,
    pendingActions: state.actions.length,
    held: heldOf(state),
    ...(isStranded(state) && {
      lost: { folder: join(storageDir, 'schedule'), startEmptyFile: startEmptyFileOf(storageDir) },
    }),
  };
}

/** The schedule that the guard holds back. */
function heldOf({ phase }: State): VerwalterStatus['held'] {
  if (phase.kind !== 'leading' || phase.held === null) return null;
  const { hash, before, after, apps } = phase.held;
  return { hash, before, after, ...(apps && { apps }) };
}

function scheduleStatus({ phase, stable }: State): VerwalterStatus['scheduleStatus'] {
  switch (phase.kind) {
    case 'unstable':
      return 'unstable';
    case 'gathering':
      return 'waiting';
    case 'leading':
      return phase.made ? 'ok' : 'waiting';
    case 'following':
      if (phase.wanted === null) return 'waiting';
      return stable === phase.wanted.hash ? 'ok' : 'fetching';
    default:
      return phase satisfies never;
  }
}
