import type { Json } from '../../base/json.ts';
import type { Changes } from '../../formats/record-kind.ts';
import type { SecretsView } from './api.ts';
import { secretRecords } from './records.ts';

export function storedSecrets(
  records: { all(kind: string): ReadonlyMap<string, Json> },
  app: string,
): SecretsView['secrets'] {
  const own = [...secretRecords.all(records)].filter(([key]) => key.startsWith(`${app}:`));
  return Object.fromEntries(own.map(([key, value]) => [key.slice(app.length + 1), value]));
}

/** Null removes a secret. */
export function secretChanges(
  app: string,
  values: readonly (readonly [name: string, value: SecretsView['secrets'][string] | null])[],
): Changes {
  return Object.assign({}, ...values.map(([name, value]) => secretRecords.change(`${app}:${name}`, value)));
}
