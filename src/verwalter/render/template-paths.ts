import { isObject } from '../canonical.ts';

// What `../x` means in the original (the Rust crate handlebars 0.26): it does not go from value to value but cuts names off a
// path from the root. Within one block both are the same. Beyond the outermost block, and where a block goes over a path that
// itself leads upwards, the original ends up at the root.

interface Segment {
  readonly name: string;
  /** Of an item in `each`: goes away together with the name before it. */
  readonly isItem: boolean;
}

/** Where the content of a block is, from the root, and what its `../` begin from: the innermost block first. */
export interface Place {
  readonly path: readonly Segment[];
  readonly bases: readonly (readonly Segment[])[];
}

export const rootPlace: Place = { path: [], bases: [] };

/** The content of `each` or `with` over `written`; `key` is that of the item. '' where it goes over no path. */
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

/** The value of `../` times `depth` and `names`; undefined where there is none. */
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
