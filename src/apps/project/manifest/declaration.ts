// The form in which keys.ts declares a key, and the schemas and types that follow from a set of keys.
import { type Camel, type Field, record } from '../../../config/record.ts';
import type { Schema, ValueOf } from '../../../config/schema.ts';
import { ownKeysFor } from './foreign-keys.ts';

/**
 * The programs that take the value of the main program, unless they have their own `image` or `command`. `jobs` includes
 * `prepare` and `stellwerk run`. `all` adds the other processes.
 */
export type InheritedBy = 'all' | 'jobs' | 'none';

export interface Key<T = unknown> {
  readonly type: Schema<T>;
  readonly required?: true;
  /** The value of an omitted key. Null: it has none, or the build computes it. */
  readonly default: T | null;
  /** Describes a default that depends on the project. Markdown. */
  readonly defaultText?: string;
  /** Complete sentences for the manual and for editors. Markdown, with links relative to docs/reference/deploy-manifest.md. */
  readonly description: string;
  /** A value in YAML that differs from the default. A test checks that it changes the release. */
  readonly example: string;
  /** Converts a value to the form in which users write it. */
  show?(value: T): unknown;
}

/** A key with fixed keys below it, such as `update`. */
export interface Group<K extends Keys = Keys> {
  readonly type: Schema<Values<K>>;
  readonly description: string;
  readonly keys: K;
}

export interface Keys {
  readonly [name: string]: {
    readonly type: Schema<unknown>;
    readonly description: string;
    readonly required?: true;
  };
}

/** The values of a set of keys, with camelCase names. Omitted keys are null, so that other sources can supply them. */
export type Values<K extends Keys> = {
  readonly [Name in keyof K & string as Camel<Name>]:
    | ValueOf<K[Name]['type']>
    | (K[Name] extends { readonly required: true } ? never : null);
};

/** `memory`, `update.watch` */
export type PathIn<K extends Keys> = {
  [Name in keyof K & string]: K[Name] extends { readonly keys: infer Inner } ? `${Name}.${keyof Inner & string}` : Name;
}[keyof K & string];

export type KeyAt<K extends Keys, Path> = Path extends `${infer Outer}.${infer Name}`
  ? K[Outer] extends { readonly keys: infer Inner extends Keys }
    ? Inner[Name]
    : never
  : K[Path & string];

/** Checks that `default` and `show` match `type`. */
export function key<T, const K extends Key<NoInfer<T>>>(declaration: K & { readonly type: Schema<T> }): K {
  return declaration;
}

export function group<const K extends Readonly<Record<string, Key>>>(
  name: string,
  description: string,
  keys: K,
): Group<K> {
  return { type: schemaOf(name, keys), description, keys };
}

/** `what` names the mapping in error messages. */
export function schemaOf<K extends Keys>(what: string, keys: K): Schema<Values<K>> {
  const fields = Object.entries(keys).map(([name, declaration]): [string, Field<unknown>] => {
    const { type: schema, required } = declaration;
    const description = editorText(declaration as Key | Group);
    const { example } = declaration as Partial<Key>;
    return [
      name,
      required
        ? { presence: 'required', schema, description, example }
        : { presence: 'optional', schema, description, example, fallback: null },
    ];
  });
  return record(what, Object.fromEntries(fields), ownKeysFor) as Schema<unknown> as Schema<Values<K>>;
}

export function namesOf<K extends Keys>(keys: K): readonly (keyof K & string)[] {
  return Object.keys(keys);
}

/** All keys by path. A group is replaced by its keys. */
export function byPath(keys: Readonly<Record<string, Key | Group>>): ReadonlyMap<string, Key> {
  return new Map(
    Object.entries(keys).flatMap(([name, each]): [string, Key][] =>
      'keys' in each
        ? Object.entries(each.keys).map(([inner, its]) => [`${name}.${inner}`, its as Key])
        : [[name, each]],
    ),
  );
}

/** Markdown. Empty if the key has no default. */
export function defaultTextOf(key: Key): string {
  if (key.defaultText !== undefined) return key.defaultText;
  const shown = key.default === null ? null : (key.show?.(key.default) ?? key.default);
  return typeof shown === 'object' ? '' : `\`${shown}\``;
}

function editorText(key: Key | Group): string {
  const usual = 'keys' in key ? '' : defaultTextOf(key);
  const markdown = usual === '' ? key.description : `${key.description} Default: ${usual}.`;
  return markdown.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1').replaceAll('`', '');
}
