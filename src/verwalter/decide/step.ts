import type { Leadership, Member } from '../ports.ts';
import { stampOf } from '../schedule/schedule.ts';
import { apartStep } from './apart.ts';
import { followFailed, followFetched, followStep, startFollowing } from './follow.ts';
import { gatherFailed, gatherFetched, gatherStep, startGathering } from './gather.ts';
import {
  decideHeld,
  dropAction,
  hurry,
  leadStep,
  newRuntime,
  queueAction,
  roundDone,
  roundFailed,
  startLeading,
} from './lead.ts';
import { isStranded, parentsAfterLoss, searched, settleLoss } from './loss.ts';
import { candidacyEffects, giveWay, schedulerLoaded, sitOut, standAgain } from './stand.ts';
import type { Effect, Env, Event, State, Step } from './state.ts';
import { reported, watchOutage } from './trouble.ts';

/** Maps an event to the next state and its effects. Pure: it uses no clock, disk or network. */
export function step(state: State, event: Event, env: Env): Step {
  const first = take(standAgain(state, env), event, env);
  const second = proceed(settleLoss(first.state), env);
  const { phase } = second.state;
  const led = phase.kind === 'leading' ? giveWay(second.state, phase, env) : second.state;
  const isNew = led.lastKnown !== null && led.lastKnown.hash !== state.lastKnown?.hash;
  const last = watchOutage(settleLoss(isNew ? { ...led, heldSince: led.lastKnown.timestamp } : led), env);
  return { state: last, effects: [...first.effects, ...second.effects, ...candidacyEffects(state, last)] };
}

function nothing(state: State): Step {
  return { state, effects: [] };
}

function take(state: State, event: Event, env: Env): Step {
  const { phase } = state;
  switch (event.kind) {
    case 'tick':
      return nothing(state);
    case 'cluster':
      return clusterChanged(state, event.leadership, event.members, env);
    case 'changed':
      return nothing(hurry(event.reason === 'runtime' ? newRuntime(state) : schedulerLoaded(state), event.reason, env));
    case 'ready':
    case 'datacenters':
      return nothing(hurry(state, event.kind, env));
    case 'stand-aside':
      return nothing(sitOut(state, env));
    case 'action':
      return queueAction(state, event.ticket, event.value, env);
    case 'action-expired':
      return nothing(dropAction(state, event.id));
    case 'guard':
      return phase.kind === 'leading' ? decideHeld(state, phase, event, env) : nothing(state);
    case 'searched':
      return searched(state, event.schedule);
    case 'start-empty':
      return nothing(isStranded(state) ? { ...state, loss: 'accepted' } : state);
    case 'reported':
      return nothing(reported(state, event.leaderId, event.error));
    case 'fetched':
      if (phase.kind === 'gathering' || phase.kind === 'leading') {
        return nothing(gatherFetched(state, phase, event.request, event.body, env));
      }
      if (phase.kind === 'following') return followFetched(state, phase, event.request, event.body, env);
      return nothing(state);
    case 'fetch-failed':
      if (phase.kind === 'gathering' || phase.kind === 'leading') {
        return nothing(gatherFailed(state, phase, event.request, event.error, env));
      }
      if (phase.kind === 'following') return followFailed(state, phase, event.request, event.error, env);
      return nothing(state);
    // The result of a round from an earlier leadership matches no running round and is discarded.
    case 'round-done':
      return phase.kind === 'leading' ? roundDone(state, phase, event, env) : nothing(state);
    case 'round-failed':
      return phase.kind === 'leading' ? roundFailed(state, phase, event.round, event.error, env) : nothing(state);
    default:
      return event satisfies never;
  }
}

/** Runs the transitions that depend on time or on peer state. */
function proceed(state: State, env: Env): Step {
  const { phase } = state;
  switch (phase.kind) {
    case 'unstable':
      return nothing(state);
    case 'gathering': {
      const gathered = gatherStep(state, phase, env);
      if (!gathered.finished || gathered.state.phase.kind !== 'gathering') return gathered;
      const parents = parentsAfterLoss(state, gathered.state.phase.found);
      if (parents !== null) return proceed(startLeading(gathered.state, phase.epoch, parents, env), env);
      return state.loss === 'searching' ? gathered : { ...gathered, state: { ...gathered.state, loss: 'stranded' } };
    }
    case 'leading': {
      const asked = apartStep(state, phase, env);
      if (asked.state.phase.kind !== 'leading') return asked;
      const led = leadStep(asked.state, asked.state.phase, env);
      return { state: led.state, effects: [...asked.effects, ...led.effects] };
    }
    case 'following':
      return followStep(state, phase, env);
    default:
      return phase satisfies never;
  }
}

function sameLeadership(a: Leadership, b: Leadership): boolean {
  return (
    a.role === b.role &&
    a.epoch === b.epoch &&
    (a.role !== 'follower' || b.role !== 'follower' || a.leaderId === b.leaderId)
  );
}

/** Covers the peer fields that matter to the scheduler. Omits stamps and report times, which change constantly. */
function peersKey(members: readonly Member[]): string {
  return members
    .map((member) => `${member.id} ${member.hostname} ${member.addr} ${member.liveness}`)
    .sort()
    .join('\n');
}

function clusterChanged(before: State, leadership: Leadership, members: readonly Member[], env: Env): Step {
  const state = { ...before, leadership, members, membersClockMs: env.wallMs - env.nowMs };
  if (sameLeadership(before.leadership, leadership)) {
    return nothing(peersKey(before.members) === peersKey(members) ? state : hurry(state, 'peers', env));
  }
  const lost = before.leadership.role === 'leader';
  const effects: Effect[] = lost
    ? before.actions.map(({ id }) => ({
        kind: 'action-answered',
        id,
        status: 503,
        value: { error: 'this host is no longer the leader; nothing was done' },
      }))
    : [];
  const anew: State = { ...state, outageSinceMs: null };
  const clean: State = lost
    ? { ...anew, actions: [], errors: { ...state.errors, scheduler: null, guard: null } }
    : anew;
  const own = clean.lastKnown === null ? null : stampOf(clean.lastKnown);
  switch (leadership.role) {
    case 'leader':
      // A leader announces no schedule before its first round, because followers would adopt it as its decision.
      return {
        state: startGathering(clean, leadership.epoch, env),
        effects: [...effects, { kind: 'announce', stamp: null }],
      };
    case 'follower':
      return {
        state: startFollowing(clean, leadership.epoch, leadership.leaderId, env),
        effects: [...effects, { kind: 'announce', stamp: own }],
      };
    case 'none':
      return {
        state: { ...clean, stable: null, phase: { kind: 'unstable' } },
        effects: [...effects, { kind: 'announce', stamp: own }],
      };
    default:
      return leadership satisfies never;
  }
}
