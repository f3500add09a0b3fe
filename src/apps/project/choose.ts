// Gives a key its effective value, and records it for `deploy --plan`.
import { camel } from '../../config/record.ts';
import type { ValueOf } from '../../config/schema.ts';
import { byPath, type Group, type Key, type KeyAt, type PathIn, type Values } from './manifest/declaration.ts';
import type { Candidate, Settings } from './settings.ts';

type ValueAt<K extends Declarations, Path> = ValueOf<KeyAt<K, Path>['type']>;
type DefaultAt<K extends Declarations, Path> = KeyAt<K, Path> extends { readonly default: null } ? null : never;
type Declarations = Readonly<Record<string, Key | Group>>;

/**
 * Returns the value in the manifest, else the first of `others` that has one, else the default. `computed` replaces the
 * declared default.
 */
export type Choose<K extends Declarations> = <
  Path extends PathIn<K>,
  const Computed extends ValueAt<K, Path> | null = DefaultAt<K, Path>,
>(
  path: Path,
  others?: readonly Candidate<ValueAt<K, Path>>[],
  computed?: Computed,
) => NoInfer<ValueAt<K, Path> | Computed>;

export function chooser<K extends Declarations>(
  keys: K,
  values: Partial<Values<K>>,
  originOf: (path: string) => string,
  settings: Settings,
): Choose<K> {
  const declarations = byPath(keys);
  const choose = (path: string, others: readonly Candidate<unknown>[] = [], computed?: unknown): unknown => {
    const { default: usual, show = (value) => value } = declarations.get(path) as Key;
    const names = path.split('.');
    const given = names.reduce<unknown>((outer, name) => (outer as Record<string, unknown>)?.[camel(name)], values);
    const candidates = [[given, originOf(path)] as const, ...others];
    return settings
      .below(...names.slice(0, -1))
      .pick(names.at(-1) ?? '', candidates, computed ?? usual, (value) => (value === null ? null : show(value)));
  };
  return choose as Choose<K>;
}
