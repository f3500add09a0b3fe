import type { Labels } from '../query/dataset.ts';
import { fulfils } from '../query/label-index.ts';
import { type Checked, type Condition, checkRules } from '../query/rule.ts';

/**
 * Selects hosts by a condition on their names (`hostname`, `name`, `id`) and labels (`--label`). {LABEL: VALUE} is a
 * short form that requires all values to be equal. Null: all hosts.
 */
export type HostSelector = Condition | null;

export interface HostFacts {
  readonly id: string;
  readonly hostname: string;
  readonly name: string;
  readonly labels: Labels;
}

export function checkHosts(value: unknown): Checked<HostSelector> {
  if (value === undefined || value === null) return { kind: 'ok', value: null };
  const condition = Array.isArray(value) ? value : equalities(value);
  if (condition === null) return { kind: 'bad', path: 'hosts', reason: 'a condition, or {"LABEL": "VALUE"}' };
  const path = 'rules.hosts.series.condition';
  const checked = checkRules({ hosts: { series: { source: 'Fine', condition }, extract: ['Tip'] } });
  if (checked.kind === 'ok') return { kind: 'ok', value: checked.value.get('hosts')?.condition ?? null };
  return { ...checked, path: checked.path.replace(path, 'hosts') };
}

function equalities(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return null;
  const [first, ...others] = Object.entries(value).map(([label, text]) => ['Eq', label, text]);
  if (first === undefined) return null;
  return others.reduce((left: unknown, right) => ['And', left, right], first);
}

/** Names take precedence over labels with the same key. */
export function selects(selector: HostSelector, { labels, id, hostname, name }: HostFacts): boolean {
  return selector === null || fulfils({ ...labels, id, hostname, name }, selector);
}

/** Labels are part of each beacon and answer, so these limits keep them short. */
export const maxLabels = 16;
const maxValueBytes = 64;

/** Parses "role=web". Returns a text if it is invalid. */
export function parseLabel(text: string): readonly [name: string, value: string] | string {
  const match = /^(?<name>[A-Za-z_][\w.-]{0,31})=(?<value>.*)$/su.exec(text);
  const { name, value } = match?.groups ?? {};
  if (name === undefined || value === undefined) {
    return 'A label is NAME=VALUE; a name is a letter and up to 31 letters, digits, and the signs "_", "-", ".".';
  }
  if (['id', 'hostname', 'name', 'host'].includes(name)) return `${name} is what every host has already.`;
  if (Buffer.byteLength(value) > maxValueBytes || /\p{Cc}/u.test(value)) {
    return `The value of a label has at most ${maxValueBytes} bytes and no control characters.`;
  }
  return [name, value];
}
