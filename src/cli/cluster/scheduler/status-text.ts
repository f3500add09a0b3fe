import { isObject, type Json, objectOf } from '../../../base/json.ts';

/**
 * Formats GET /v1/status for `verwalter status`. `problems` comes from GET /v1/problems. `fine` is true if nothing
 * needs attention.
 */
export function statusText(
  status: unknown,
  nowMs: number,
  problems: unknown = [],
): { readonly text: string; readonly fine: boolean } {
  const top = isObject(status) ? status : {};
  const failed = listOf(top.failed_roles);
  const errors = Object.entries(objectOf(top.errors));
  const warnings = listOf(top.warnings).map(text);
  const held = objectOf(top.held);
  const roles = listOf(top.roles).map(objectOf);
  const told = [...errors.map(([, error]) => text(error)), ...roles.map(({ error }) => text(error))];
  // Problems of this node and of the whole cluster. The status already includes some of them.
  const others = listOf(problems)
    .map(objectOf)
    .filter(
      ({ host, severity, message }) =>
        (host === top.hostname || host === null) &&
        severity !== 'warning' &&
        !told.some((error) => text(message).includes(error)),
    );
  const lines = [
    `${text(top.hostname)} (${text(top.id)}), stellwerk ${text(top.version)}: ${leaderText(top)}`,
    `schedule   ${scheduleText(top, nowMs)}`,
    `peers      ${text(top.peers)} known${erroneousText(top)}`,
    `roles      ${roles.length === 0 ? 'none' : roles.map(({ role, state }) => `${text(role)} ${text(state)}`).join(', ')}`,
    ...(numberOf(top.pending_actions) > 0 ? [`actions    ${text(top.pending_actions)} wait for a round`] : []),
    ...(top.debug_force_leader === true ? ['warning    this host was forced to lead (--debug-force-leader)'] : []),
    ...warnings.map((warning) => `warning    ${warning}`),
    ...(held.hash === undefined
      ? []
      : [`held       ${short(held.hash)}: the guard waits for a decision, POST /v1/guard`]),
    ...roles.flatMap(({ role, error }) =>
      typeof error === 'string' ? [`error      role ${text(role)}: ${error}`] : [],
    ),
    ...errors.map(([kind, error]) => `error      ${kind}: ${text(error)}`),
    ...others.map(({ message }) => `problem    ${text(message)}`),
  ];
  return {
    text: `${lines.map((line) => line.replaceAll('\n', '\n           ')).join('\n')}\n`,
    fine: errors.length === 0 && failed.length === 0 && others.length === 0 && top.schedule_status === 'ok',
  };
}

function listOf(value: unknown): readonly Json[] {
  return Array.isArray(value) ? value : [];
}
function short(hash: Json | undefined): string {
  return text(hash).slice(0, 8);
}
function text(value: Json | undefined): string {
  if (value === undefined || value === null) return '?';
  return typeof value === 'string' ? value : JSON.stringify(value);
}
function numberOf(value: Json | undefined): number {
  return typeof value === 'number' ? value : 0;
}

function leaderText(top: Readonly<Record<string, Json>>): string {
  const { role, epoch } = objectOf(top.leadership);
  const leader = objectOf(top.leader);
  if (role === 'leader') return `leads, epoch ${text(epoch)}`;
  if (role === 'follower') return `follows ${text(leader.hostname)} (${text(leader.addr)}), epoch ${text(epoch)}`;
  return 'there is no leader';
}

function scheduleText(top: Readonly<Record<string, Json>>, nowMs: number): string {
  const { hash, timestamp } = objectOf(top.schedule);
  const what = `${text(top.schedule_status)}`;
  if (hash === undefined) return `${what}, none yet`;
  const age = `${Math.max(0, Math.round((nowMs - numberOf(timestamp)) / 1000))} s ago`;
  const rendered = top.rendered_id === hash ? 'rendered here' : 'not rendered here yet';
  return `${what}, ${short(hash)} of ${age}, ${rendered}`;
}

function erroneousText(top: Readonly<Record<string, Json>>): string {
  const bad = listOf(top.erroneous_peers).map(objectOf);
  if (bad.length === 0) return '';
  return `; with errors: ${bad.map(({ hostname, errors }) => `${text(hostname)} (${text(errors)})`).join(', ')}`;
}
