declare module 'docopt' {
  /** Throws an Error with the usage as its message if the arguments do not match or the text is invalid. */
  export function docopt(
    doc: string,
    options: { readonly argv: readonly string[]; readonly help: boolean; readonly exit: boolean },
  ): Readonly<Record<string, unknown>>;
}
