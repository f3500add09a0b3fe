import { isObject } from '../../base/json.ts';

// Implements `../x` like the original (the Rust crate handlebars 0.26), which removes names from an absolute path
// instead of walking a context stack. Within one block, both give the same result. The original resolves to the root
// beyond the outermost block, and in a block whose own path leads upwards.

interface Segment {
  readonly name: string;
  /** True for the key of an `each` item, which is removed together with the preceding name. */
  readonly isItem: boolean;
}

/** The absolute path of a block's context, and the base paths for `../`, innermost block first. */
export interface Place {
  readonly path: readonly Segment[];
  readonly bases: readonly (readonly Segment[])[];
}

export const rootPlace: Place = { path: [], bases: [] };

/**
 * The place of the body of `each` or `with`. `written` is the argument, or '' if it is not a path. `key` is the item's
 * key.
 */
export function blockPlace({ path, bases }: Place, written: string, key: string | null): Place {
  if (written === '') return { path, bases };
  const first = written.split(/[./]/, 1)[0] ?? '';
  const base = first === '' ? [] : [...path, segment(first)];
  const inside = [...path];
  for (const name of written.match(/\.\.|\[[^\]]*\]|[^./[\]]+/g) ?? []) {
    if (name !== '..') inside.push(segment(name));
    else if (inside.pop()?.isItem) inside.pop();
  }
  if (key !== null) inside.push({ name: key, isItem: true });
  return { path: inside, bases: [base, ...bases] };
}

function segment(name: string): Segment {
  return name.startsWith('[') ? { name: name.slice(1, -1), isItem: true } : { name, isItem: false };
}

/** Resolves `depth` times `../` followed by `names`. Returns undefined if the value is missing. */
export function upwards(root: unknown, { path, bases }: Place, depth: number, names: readonly string[]): unknown {
  const base = bases[depth - 1] ?? path;
  const from = base.slice(0, Math.max(0, base.length - depth)).map(({ name }) => name);
  let value = root;
  for (const name of [...from, ...names]) {
    if (Array.isArray(value) && name !== 'this') value = value[Number(name)];
    else if (isObject(value) && Object.hasOwn(value, name)) value = value[name];
    else if (name !== 'this') return undefined;
  }
  return value;
}
