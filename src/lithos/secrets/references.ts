// `${NAME}` in a variable stands for a secret. `${NAME:url}` encodes it for a URL.

const reference = /\$\{(\w+)(:url)?\}/g;

export function referencesIn(text: string): readonly string[] {
  return [...new Set([...text.matchAll(reference)].map(([, name = '']) => name))];
}

/** Other names stay as they are. A secret that looks like a reference is not replaced again. */
export function filledIn(text: string, secrets: ReadonlyMap<string, string>): string {
  return text.replace(reference, (whole, name: string, isForUrl: string | undefined) => {
    const secret = secrets.get(name);
    return secret === undefined ? whole : isForUrl ? encodeURIComponent(secret) : secret;
  });
}
