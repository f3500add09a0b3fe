// Decides from the faults and the running programs whether a request had to succeed. In doubt, it had not.

import type { FaultKind } from './draw.ts';
import {
  type App,
  covers,
  type Fault,
  type History,
  type Life,
  overlaps,
  type Period,
  pairedApp,
  type Request,
  sleepingApp,
  streamingApp,
} from './history.ts';

/** They cut a host off from the apps of all others. */
const isolating: readonly FaultKind[] = ['blocked tunnel', 'freeze wireguard', 'pulled cable', 'power cut'];
export const pathFaults: readonly FaultKind[] = [...isolating, 'one-way tunnel', 'forward rule'];
/** The host keeps its last routes. */
export const silencing: readonly FaultKind[] = [
  ...(['kill agent', 'stop agent', 'freeze agent', 'kill tree', 'damaged schedule', 'reboot without agent'] as const),
];

export type Scene = Pick<History, 'faults' | 'lives' | 'steps'>;

/** A router, or a container. */
interface Caller {
  readonly host: string;
  readonly isRouter: boolean;
}

function blocks({ kind, host, peer }: Fault, from: Caller, to: string): boolean {
  const isOnPath = host === from.host || host === to;
  // A router sends its packets itself. Those of containers are forwarded, also within a host.
  if (kind === 'forward rule') return from.isRouter ? host === to && from.host !== to : isOnPath;
  if (from.host === to || !isOnPath) return false;
  return kind === 'one-way tunnel' ? peer === from.host || peer === to : isolating.includes(kind);
}

/** `faults` and `lives` are those that overlap `span`, and the lives are those of one app. */
function isServed(from: Caller, roles: readonly Life['role'][], span: Period, scene: Scene, app: App): boolean {
  const [role, ...rest] = roles;
  if (role === undefined) return true;
  const faults = scene.faults.filter((fault) => overlaps(fault, span));
  const lives = scene.lives.filter((life) => life.app === app && life.role === role);
  const silentSince = (host: string): number =>
    Math.min(...faults.filter((each) => each.host === host && silencing.includes(each.kind)).map((f) => f.fromMs));
  const sinceMs = silentSince(from.host);
  if (sinceMs < Infinity) {
    const silence = { fromMs: sinceMs, toMs: span.toMs };
    // The power cut of its own reboot changes no route.
    const isElsewhere = ({ kind, host }: Fault): boolean => kind !== 'power cut' || host !== from.host;
    if (scene.faults.some((each) => pathFaults.includes(each.kind) && isElsewhere(each) && overlaps(each, silence)))
      return false;
    if (lives.some(({ host, toMs }) => host !== from.host && toMs >= sinceMs && toMs <= span.toMs)) return false;
  }
  const isKnown = ({ host, fromMs }: Life): boolean =>
    host === from.host || fromMs < Math.min(sinceMs, silentSince(host));
  const reached = lives.filter((life) => overlaps(life, span) && !faults.some((each) => blocks(each, from, life.host)));
  return (
    reached.some((life) => covers(life, span) && isKnown(life)) &&
    // A door cannot know which of the ready instances reaches the database.
    reached.every(({ host }) => isServed({ host, isRouter: false }, rest, span, scene, app))
  );
}

/** `delayMs`: the time for a new program to become ready, and for the doors to follow a change. */
export function mustSucceed({ app, router, sentAtMs, atMs }: Request, scene: Scene, delayMs: number): boolean {
  const before = { fromMs: sentAtMs - delayMs, toMs: atMs };
  const faults = scene.faults.filter((fault) => overlaps(fault, before));
  if (app === 'ready' || app === pairedApp) return false;
  if (scene.steps.some((step) => overlaps(step, before) && step.mayFail.includes(app))) return false;
  const excuses = (fault: Fault): boolean =>
    (pathFaults.includes(fault.kind) && !covers(fault, before)) ||
    (fault.kind === 'freeze nginx' && fault.host === router) ||
    (fault.kind === 'many streams' && app === streamingApp) ||
    (fault.kind === 'kill tree' && app === sleepingApp);
  if (faults.some(excuses)) return false;
  // A program gets no requests for a while before it ends.
  const span = { ...before, toMs: atMs + delayMs };
  return isServed({ host: router, isRouter: true }, app === 'ledger' ? ['web', 'db'] : ['web'], span, scene, app);
}

/** The router has had no tunnel for `delayMs`, lacks an app, and has an agent that can notice it. */
export function mustBeUnready({ router, sentAtMs, atMs }: Request, scene: Scene, delayMs: number): boolean {
  const span = { fromMs: sentAtMs - delayMs, toMs: atMs };
  const faults = scene.faults.filter((fault) => fault.host === router && overlaps(fault, span));
  const lives = scene.lives.filter((life) => life.role === 'web' && overlaps(life, span));
  return (
    faults.some((fault) => fault.kind === 'blocked tunnel' && covers(fault, span)) &&
    !faults.some(({ kind }) => silencing.includes(kind) || kind === 'freeze nginx') &&
    lives.some(({ app }) => !lives.some((life) => life.app === app && life.host === router))
  );
}
