/** The reason why a version cannot be computed. Functions return null instead on success. */
export type Stop =
  /** An input does not exist yet, such as an unbuilt container or a generated file. */
  | { readonly kind: 'not-ready'; readonly reason: string }
  /** An error that building other containers cannot fix. */
  | { readonly kind: 'failed'; readonly reason: string };

export function notReady(reason: string): Stop {
  return { kind: 'not-ready', reason };
}
export function failed(reason: string): Stop {
  return { kind: 'failed', reason };
}
