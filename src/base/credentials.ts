// The one place that removes credentials from texts before they are logged, shown or sent.

const mask = '***';
/** Names of query parameters whose values are credentials. InfluxDB calls its password `p`. */
const secretParameter = /pass|pwd|secret|token|key|sig|auth|credential|^(?:p|code|jwt)$/i;
/** A shorter value, such as the tenant 1, would match unrelated parts of a text. */
const minSecretLetters = 4;
const credentialName =
  /pass(?!enger)|pwd|secret|token|credential|salt|apikey|(?:^|_)(?:keys?|pw|pin|dsn|auth|seed)(?:_|$)/i;

/** Whether a variable with this name usually has a credential. */
export function isCredentialName(name: string): boolean {
  return credentialName.test(name) && !/public|publishable/i.test(name);
}

/**
 * Masks the user, the password and the secret parameters of each URL in a text, also of an invalid one. `secrets` are
 * further values to mask wherever they occur.
 */
export function redactCredentials(text: string, secrets: readonly string[] = []): string {
  const known = secrets.filter(({ length }) => length >= minSecretLetters).sort((a, b) => b.length - a.length);
  const plain = known.reduce((rest, secret) => rest.replaceAll(secret, mask), text);
  return plain.replace(/(?<=:\/\/)\S+/g, (rest) => withoutParameters(withoutUser(rest)));
}

/** A password may contain an unescaped `/`, `?`, `#` or `@`, so it is taken to end at the last `@`. */
function withoutUser(rest: string): string {
  const at = rest.replaceAll('@sha256:', '-sha256:').lastIndexOf('@');
  const [authority = ''] = rest.split(/[/?#]/, 1);
  return at >= 0 && /[:@]/.test(authority) ? mask + rest.slice(at) : rest;
}

function withoutParameters(rest: string): string {
  return rest.replace(/(?<=[?&])([^?&=]+)=[^&"']+/g, (pair, name: string) =>
    secretParameter.test(name) ? `${name}=${mask}` : pair,
  );
}
