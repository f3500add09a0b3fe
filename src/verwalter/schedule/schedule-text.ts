// Each schedule is hashed, stored and recorded. It shares most of its objects with the last one, so their text is kept.
import { canonicalJson } from '../../base/canonical-json.ts';
import { isObject, type Json, type JsonObject } from '../../base/json.ts';

export interface ScheduleText {
  /** As JSON.stringify writes it. Templates see the keys in this order. */
  readonly json: string;
  readonly canonical: string;
}

/** A table with more keys, such as that of the roles or the hosts, has entries that are worth keeping. */
const fewKeys = 8;
/** `state.stellwerk/apps.apps` and `nodes.HOST.roles` are the deepest of these tables. */
const deepestTable = 3;

let last: { readonly data: JsonObject; readonly text: ScheduleText; readonly entries: Map<Json, ScheduleText> } | null =
  null;

function whole(value: Json): ScheduleText {
  const [json, canonical] = [JSON.stringify(value), canonicalJson(value)];
  // One string serves for both, which halves the memory.
  return { json, canonical: canonical === json ? json : canonical };
}

/** Throws as `canonicalJson` does. `data` must not be modified afterwards. */
export function scheduleText(data: JsonObject): ScheduleText {
  if (last?.data === data) return last.text;
  const entries = new Map<Json, ScheduleText>();
  const entry = (value: Json): ScheduleText => {
    const text = last?.entries.get(value) ?? whole(value);
    entries.set(value, text);
    return text;
  };
  const table = (value: Json, level: number): ScheduleText => {
    if (!isObject(value) || level > deepestTable) return whole(value);
    const all = Object.entries(value);
    const fields = all.map(([key, each]) => ({
      key,
      name: canonicalJson(key),
      text: all.length > fewKeys ? entry(each) : table(each, level + 1),
    }));
    const joined = (list: typeof fields, form: keyof ScheduleText): string =>
      `{${list.map(({ name, text }) => `${name}:${text[form]}`).join(',')}}`;
    const sorted = fields.toSorted((a, b) => (a.key < b.key ? -1 : 1));
    const json = joined(fields, 'json');
    const isCanonical = fields.every((field, at) => field === sorted[at] && field.text.json === field.text.canonical);
    return { json, canonical: isCanonical ? json : joined(sorted, 'canonical') };
  };
  last = { data, text: table(data, 0), entries };
  return last.text;
}
