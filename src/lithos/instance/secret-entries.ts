/** The decrypted secrets of a container. */
export interface PlainSecrets {
  readonly variables: readonly (readonly [name: string, value: string])[];
  readonly words: readonly (readonly [word: string, text: string])[];
  readonly files: readonly (readonly [path: string, content: Buffer])[];
}

export const noSecrets: PlainSecrets = { variables: [], words: [], files: [] };

/** The text that native/knot/secrets.cc reads. No variable has a name that starts with `=`. */
export function encodeSecrets({ variables, words, files }: PlainSecrets): string {
  return [
    ...variables.map(([name, value]) => `${name}=${value}`),
    ...words.flatMap(([word, text]) => ['=word', word, text]),
    ...files.flatMap(([path, content]) => ['=file', path, content.toString('hex')]),
  ].join('\0');
}
