import { canonicalJson, hashText } from '../../base/canonical-json.ts';
import { isObject, type Json, type JsonObject, parseJson } from '../../base/json.ts';
import { readPlots } from '../schedule/plots.ts';
import { maxScheduleBytes, maxScheduleNesting } from '../schedule/schedule.ts';
import { setKnownKinds } from './schedule-kinds.ts';

export const roleNamePattern = /^[A-Za-z0-9][\w.-]*$/;

/** Relative, below `templates/`, without `..`. */
export function isTemplatePath(path: string): boolean {
  return (
    path !== '' &&
    !path.startsWith('/') &&
    !path.includes('\0') &&
    path.split('/').every((part) => part !== '..' && part !== '')
  );
}

export type CheckedOutput =
  | { readonly ok: true; readonly data: JsonObject; readonly hash: string; readonly warnings: readonly string[] }
  | { readonly ok: false; readonly error: string };

export interface OutputCheck {
  /** Warnings from the conversion of the Lua tables. */
  readonly warnings?: readonly string[];
  /** Every warning is fatal. */
  readonly strict?: boolean;
}

/** Most rounds return the same text as the previous one. */
let last: { readonly text: string; readonly rest: string; readonly output: CheckedOutput } | null = null;

/**
 * Checks the JSON text that a scheduler returned. A schedule that no node can read is an error. A value that only some
 * nodes cannot render causes a warning with its path.
 */
export function checkOutput(text: string, knownHosts: ReadonlySet<string>, options: OutputCheck = {}): CheckedOutput {
  const rest = JSON.stringify([[...knownHosts], options]);
  if (last?.text !== text || last.rest !== rest) last = { text, rest, output: check(text, knownHosts, options) };
  return last.output;
}

function check(
  text: string,
  knownHosts: ReadonlySet<string>,
  { warnings: earlier = [], strict = false }: OutputCheck,
): CheckedOutput {
  let value: Json;
  try {
    value = parseJson(text, maxScheduleNesting);
  } catch (error) {
    return { ok: false, error: `invalid return value: not JSON: ${(error as Error).message}` };
  }
  if (!isObject(value)) return { ok: false, error: `invalid return value: ${kindOf(value)}, not an object` };
  const warnings = [...earlier];
  const data = value;
  setKnownKinds(data, (path) => warnings.push(`${path}: number is not finite; null is written instead`));
  let canonical: string;
  try {
    canonical = canonicalJson(data);
  } catch (error) {
    return { ok: false, error: `invalid return value: ${(error as Error).message}` };
  }
  if (Buffer.byteLength(canonical) > maxScheduleBytes) {
    return { ok: false, error: `invalid return value: larger than ${maxScheduleBytes / 1024 / 1024} MiB` };
  }
  warnings.push(...warningsOf(data, knownHosts));
  if (strict && warnings.length > 0) {
    return { ok: false, error: `invalid return value: ${warnings.join('; ')} (warnings are fatal by strict-schedule)` };
  }
  return { ok: true, data, hash: hashText(canonical), warnings };
}

function kindOf(value: unknown): string {
  return value === null ? 'null' : Array.isArray(value) ? 'a list' : typeof value;
}

function warningsOf(data: JsonObject, knownHosts: ReadonlySet<string>): string[] {
  const warnings: string[] = [];
  const objectAt = (value: Json | undefined, path: string): JsonObject => {
    if (value === undefined) return {};
    if (isObject(value)) return value;
    warnings.push(`${path}: ${kindOf(value)}, not an object`);
    return {};
  };
  objectAt(data.vars, 'vars');
  readPlots(data.plots, (text) => warnings.push(text));
  const common = objectAt(data.roles, 'roles');
  for (const [role, vars] of Object.entries(common)) objectAt(vars, `roles.${role}`);
  for (const [host, node] of Object.entries(objectAt(data.nodes, 'nodes'))) {
    const path = `nodes.${host}`;
    // A machine id shows that the name is no mistake. Gossip may not have heard that host since a restart.
    const isHost = knownHosts.has(host) || (isObject(node) && typeof node.machine_id === 'string');
    if (!isHost) warnings.push(`${path}: no host has this hostname`);
    const { vars, roles } = objectAt(node, path);
    objectAt(vars, `${path}.vars`);
    for (const [role, own] of Object.entries(objectAt(roles, `${path}.roles`))) {
      const where = `${path}.roles.${role}`;
      if (!roleNamePattern.test(role)) warnings.push(`${where}: not a role name`);
      const shared = common[role];
      const template =
        objectAt(own, where).template ??
        (isObject(vars) ? vars.template : undefined) ??
        (isObject(shared) ? shared.template : undefined) ??
        (isObject(data.vars) ? data.vars.template : undefined);
      if (typeof template !== 'string') warnings.push(`${where}: no template`);
      else if (!isTemplatePath(template))
        warnings.push(`${where}.template: ${template} is not a path below templates/`);
    }
  }
  return warnings;
}
