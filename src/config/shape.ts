/**
 * The structure of a schema, used to generate JSON Schemas for editors. A schema without a shape is described as
 * accepting anything.
 */
export type Shape =
  | { readonly kind: 'text'; readonly pattern: RegExp | null }
  | { readonly kind: 'boolean' }
  | { readonly kind: 'number'; readonly min: number; readonly max: number; readonly whole: boolean }
  | { readonly kind: 'words'; readonly words: readonly string[] }
  | { readonly kind: 'nothing' }
  | { readonly kind: 'anything' }
  | { readonly kind: 'nullable'; readonly of: Shaped }
  | { readonly kind: 'list'; readonly item: Shaped }
  | { readonly kind: 'mapping'; readonly name: Shaped; readonly value: Shaped }
  | { readonly kind: 'record'; readonly what: string; readonly fields: Readonly<Record<string, ShapedField>> }
  /** A YAML tag selects the variant. */
  | { readonly kind: 'tagged'; readonly variants: Readonly<Record<string, Shaped>> }
  /** Any of the alternatives. */
  | { readonly kind: 'either'; readonly of: readonly Shaped[] };

/** The part of a Schema that does not depend on its result type. */
export interface Shaped {
  readonly expected: string;
  readonly shape?: Shape;
}

export type ShapedField =
  | { readonly presence: 'required'; readonly schema: Shaped; readonly description?: string }
  | {
      readonly presence: 'optional';
      readonly schema: Shaped;
      readonly description?: string;
      readonly fallback: unknown;
    }
  /** An unsupported key. */
  | { readonly presence: 'refused' };
