// Sites share no key. So sealed values travel opened, within the encrypted connection, and the receiver seals them again.
import { isObject, type Json } from '../../../base/json.ts';
import { openSecret, parseWire, saltOf, sealSecret } from '../../../lithos/secrets/secret.ts';
import { type PrivateKey, readPrivateKeys } from '../../../ssh/private-key.ts';
import { publicKeyLine } from '../../../ssh/public-key.ts';

/** The keys for the secrets of one app. The values of other apps and of the cluster stay closed. */
export class AppSeals {
  readonly #keys: readonly PrivateKey[];
  readonly #app: string;

  constructor(keyFile: string, app: string) {
    const read = readPrivateKeys(keyFile);
    if ('problem' in read)
      throw new Error(`the leader cannot read the key for secrets (${read.problem}); run there: stellwerk setup`);
    [this.#keys, this.#app] = [read.keys, app];
  }

  open(wire: string): string {
    const opened = openSecret([wire], this.#keys, [this.#app]);
    if ('reasons' in opened)
      throw new Error(`a sealed value of ${this.#app} cannot be opened: ${opened.reasons.join('; ')}`);
    return opened.secret;
  }

  holds(wire: string | undefined, value: string): boolean {
    const opened = openSecret(wire === undefined ? [] : [wire], this.#keys, [this.#app]);
    return 'secret' in opened && opened.secret === value;
  }

  /** Equal values give equal results, so an unchanged process keeps running across releases. */
  seal(value: string): string {
    const key = this.#keys[0] as PrivateKey;
    const sealed = sealSecret(publicKeyLine(key.publicKey), this.#app, value, true, saltOf(key, this.#app));
    if ('problem' in sealed) throw new Error(sealed.problem);
    return sealed.wire;
  }

  /** Replaces each sealed value by `{"opened value": TEXT}`. No key of a release has a space. */
  openAll(release: Json): Json {
    return mapped(release, (value) =>
      typeof value === 'string' && !('problem' in parseWire(value)) ? { [marker]: this.open(value) } : undefined,
    );
  }

  sealAll(release: Json): Json {
    return mapped(release, (value) =>
      isObject(value) && typeof value[marker] === 'string' ? this.seal(value[marker]) : undefined,
    );
  }
}

const marker = 'opened value';

function mapped(value: Json, replace: (value: Json) => Json | undefined): Json {
  const replaced = replace(value);
  if (replaced !== undefined) return replaced;
  if (Array.isArray(value)) return value.map((each) => mapped(each, replace));
  return isObject(value)
    ? Object.fromEntries(Object.entries(value).map(([key, each]) => [key, mapped(each, replace)]))
    : value;
}
