import { appsLibrary } from '../../src/apps/policy/library.ts';
import { result } from '../verwalter/in-sandbox.ts';

/** Evaluates a Lua expression at the end of a built-in module, where it sees the module's locals and `given`. */
export async function valueIn<T>(module: string, expression: string, given: unknown = {}): Promise<T> {
  const body = appsLibrary.files[`stellwerk/${module}.lua`]?.replace(/\nreturn \w+\n$/, '');
  if (body === undefined) throw new Error(`there is no module stellwerk/${module}`);
  const source = `local given = ... ${body}\nreturn ${expression}`;
  const code = `return { schedule = { value = assert(load(input.source, '=${module}'))(input.given) } }`;
  return (await result<{ value: T }>(code, { source, given })).value;
}
