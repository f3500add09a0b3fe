import { isObject, type Json, type JsonObject } from '../../base/json.ts';

/** Shorter values match too much other text and are not real secrets. */
const shortest = 4;

/** The value at a path such as "daemons.web.password", or undefined. */
export function valueAt(variables: JsonObject, path: string): Json | undefined {
  let value: Json | undefined = variables;
  for (const key of path.split('.')) {
    if (!isObject(value) || !Object.hasOwn(value, key)) return undefined;
    value = value[key];
  }
  return value;
}

/** Redacts the values of the named variables, because more people can read the logs than the rendered files. */
export function redactor(variables: JsonObject, paths: readonly string[]): (text: string) => string {
  const secrets = paths
    .flatMap((path) => textsIn(valueAt(variables, path)).map((secret) => ({ path, secret })))
    .filter(({ secret }) => secret.length >= shortest)
    // Longest first, because one secret may contain another.
    .sort((a, b) => b.secret.length - a.secret.length);
  return (text) => secrets.reduce((result, { path, secret }) => result.replaceAll(secret, `<${path}>`), text);
}

/** All strings and numbers in a value. Includes each line of a multi-line string, since a template may indent it. */
function textsIn(value: Json | undefined): readonly string[] {
  if (typeof value === 'string') return value.includes('\n') ? [value, ...value.split('\n')] : [value];
  if (typeof value === 'number') return [String(value)];
  if (Array.isArray(value)) return value.flatMap((item: Json) => textsIn(item));
  return isObject(value) ? Object.values(value).flatMap(textsIn) : [];
}
