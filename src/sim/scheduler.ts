import type { Json, JsonObject } from '../base/json.ts';
import { isObject } from '../base/json.ts';
import type { QueuedAction } from '../verwalter/decide/state.ts';
import type { Schedule } from '../verwalter/schedule/schedule.ts';

/** A user's action in the simulated cluster: the version of a role. `key` identifies the request. */
export interface Choice {
  readonly key: string;
  readonly role: string;
  readonly version: string;
}

export interface Decision {
  readonly data: JsonObject;
  readonly answers: Readonly<Record<string, string>>;
}

export type Decide = (parents: readonly Schedule[], actions: readonly QueuedAction[], nowMs: number) => Decision;

export interface Chosen {
  readonly version: string;
  readonly stamp: number;
}

/** The default, which is older than any user's choice. */
const byDefault: Chosen = { version: 'v1', stamp: 0 };
const roles = ['web', 'db', 'cache'] as const;

/** A minimal scheduler that merges its parents: for each role, the newest choice counts. */
export const mergeByStamp: Decide = (parents, actions, nowMs) => {
  const chosen = new Map<string, Chosen>(roles.map((role) => [role, byDefault]));
  const done = new Set<string>();
  for (const { data } of parents) {
    for (const role of roles) {
      const theirs = choiceIn(data, role);
      const ours = chosen.get(role) ?? byDefault;
      if (isNewer(theirs, ours)) chosen.set(role, theirs);
    }
    for (const key of doneIn(data)) done.add(key);
  }
  const answers: Record<string, string> = {};
  for (const { id, value } of actions) {
    const choice = value as unknown as Choice;
    const stamp = Math.max(Math.floor(nowMs), (chosen.get(choice.role)?.stamp ?? 0) + 1);
    chosen.set(choice.role, { version: choice.version, stamp });
    done.add(choice.key);
    answers[String(id)] = 'chosen';
  }
  const choices = Object.fromEntries([...chosen].map(([role, { version, stamp }]) => [role, { version, stamp }]));
  return { data: { state: { choices, done: [...done].sort() } }, answers };
};

/** If two choices were made in the same millisecond, all nodes must choose the same one. */
export function isNewer(a: Chosen, b: Chosen): boolean {
  return a.stamp > b.stamp || (a.stamp === b.stamp && a.version > b.version);
}

export function choiceIn(data: JsonObject, role: string): Chosen {
  const choice = member(member(member(data, 'state'), 'choices'), role);
  const version = member(choice, 'version');
  const stamp = member(choice, 'stamp');
  return typeof version === 'string' && typeof stamp === 'number' ? { version, stamp } : byDefault;
}

export function doneIn(data: JsonObject): readonly string[] {
  const done = member(member(data, 'state'), 'done');
  return Array.isArray(done) ? (done as string[]) : [];
}

function member(value: Json | undefined, key: string): Json | undefined {
  return isObject(value) ? value[key] : undefined;
}
