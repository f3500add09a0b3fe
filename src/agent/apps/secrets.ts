import type { SecretsView } from '../../apps/model/api.ts';
import { appNamePattern, secretNamePattern } from '../../apps/model/names.ts';
import { isHeldBack, type StandbyState } from '../../apps/model/standby.ts';
import { secretsKind, storedSecrets } from '../../apps/model/stored-secrets.ts';
import { isObject } from '../../base/json.ts';
import { mayAct, refusalFor } from '../../http/access/rights.ts';
import { failable, json, problem, type Route } from '../../http/route.ts';
import { saltOf } from '../../lithos/secrets/secret.ts';
import { readPrivateKeys } from '../../ssh/private-key.ts';
import type { RecordStore } from '../records/store.ts';

const path = '/v1/apps/:app/secrets';
/** All secrets of an app must fit into one request together with its release. */
export const maxBytes = 40 * 1024;
export const tooLarge = `the sealed secrets of an app may have at most ${maxBytes / 1024} KiB`;

/** Empty if the agent cannot read the key. */
export function saltingOf(keyFile: string, app: string): Pick<SecretsView, 'salt'> {
  const read = readPrivateKeys(keyFile);
  const [key] = 'keys' in read ? read.keys : [];
  return key === undefined ? {} : { salt: Buffer.from(saltOf(key, app)).toString('base64') };
}

export function secretRoutes(
  records: Pick<RecordStore, 'all' | 'set' | 'unverified'>,
  publicKey: () => string | null,
  nowMs: () => number,
  salting: (app: string) => Pick<SecretsView, 'salt'> = () => ({}),
  standbyOf: (app: string) => StandbyState | undefined = () => undefined,
): readonly Route[] {
  return [
    {
      method: 'GET',
      path,
      access: 'read',
      summary: 'the sealed secrets of an app, and the key that seals them',
      handle({ params: { app = '' }, grant }) {
        const unverified = records
          .unverified(secretsKind)
          .flatMap((key) => (key.startsWith(`${app}:`) ? key.slice(app.length + 1) : []));
        const secrets = storedSecrets(records, app);
        const own = grant !== undefined && mayAct(grant, app) && salting(app);
        return json({ publicKey: publicKey(), secrets, unverified, ...own });
      },
    },
    {
      method: 'POST',
      path,
      access: 'act',
      byRole: true,
      summary:
        '{name, sealed} or {secrets: {NAME: sealed}} → stores secrets for the next release; sealed: null removes one',
      handle: failable(async ({ params: { app = '' }, body, grant, principal }) => {
        const refusal = refusalFor(grant, app);
        if (refusal !== null) return problem(403, refusal);
        if (!appNamePattern.test(app)) return problem(400, `${app} cannot be the name of an app`);
        const standby = standbyOf(app);
        if (isHeldBack(standby))
          return problem(
            409,
            standby?.role === 'standby'
              ? `${app} does not run here, and gets its secrets from the site ${standby.site}. Change them there`
              : `${app} is being switched to the site ${standby?.site}. Try again when that has ended`,
          );
        const given = sealedValuesIn(body);
        if (typeof given === 'string') return problem(400, given);
        const origin = {
          at: nowMs(),
          by: principal,
          ...(isObject(body) && body.isPutBack === true && { isPutBack: true }),
        };
        const values = given.map(([name, sealed]) => [name, sealed === null ? null : { sealed, ...origin }] as const);
        if (JSON.stringify({ ...storedSecrets(records, app), ...Object.fromEntries(values) }).length > maxBytes) {
          return problem(413, tooLarge);
        }
        const changes = Object.fromEntries(values.map(([name, value]) => [`${secretsKind}/${app}:${name}`, value]));
        return json({ untold: await records.set(changes) });
      }),
    },
  ];
}

/** Returns names and values, or what is wrong with the body. */
export function sealedValuesIn(body: unknown): readonly (readonly [string, string | null])[] | string {
  const { name, sealed, secrets } = isObject(body) ? body : {};
  const values: (readonly [string, string | null])[] = [];
  for (const [key, value] of isObject(secrets) ? Object.entries(secrets) : [[name, sealed]]) {
    if (typeof key !== 'string' || !secretNamePattern.test(key))
      return 'name: expected the name of an environment variable';
    if (value !== null && (typeof value !== 'string' || !value.startsWith('v2:')))
      return 'sealed: expected a sealed value or null';
    values.push([key, value]);
  }
  return values;
}
