// The routes of the builder itself.

import type { RecordStore } from '../../../agent/records/store.ts';
import { route } from '../../../http/implement.ts';
import { json, problem, type Route } from '../../../http/route.ts';
import type { DeployAuthority } from '../../access/deploy-key.ts';
import type { BuilderView } from '../api.ts';
import { builderContract as contract } from '../contract.ts';
import { settingsOf, settingsRecord } from '../records.ts';
import type { BuilderHosts } from './hosts.ts';
import { signingRefusal } from './rights.ts';

export interface SettingsRouteOptions {
  readonly records: Pick<RecordStore, 'get' | 'set' | 'refresh'>;
  readonly hosts: Pick<BuilderHosts, 'all'>;
  signer(): DeployAuthority['sign'];
  wallMs(): number;
}

export function settingsRoutes({ records, hosts, signer, wallMs }: SettingsRouteOptions): readonly Route[] {
  const view = async (): Promise<BuilderView> => ({ settings: settingsOf(records), hosts: await hosts.all() });
  return [
    route(contract, 'GET /v1/builder', async () => json(await view())),
    route(contract, 'POST /v1/builder', async ({ body }) => {
      await records.refresh();
      await records.set(settingsRecord.change({ ...settingsOf(records), ...body }), 'derived');
      return json(await view());
    }),
    route(contract, 'POST /v1/builder/sign', ({ grant, body: { text } }) => {
      if (grant?.build === undefined) return problem(403, 'only a running build gets a signature');
      const refusal = signingRefusal(grant.build, text, wallMs());
      if (refusal !== null) return problem(403, refusal);
      const signed = signer()?.(text);
      return signed === undefined ? problem(409, untrustedKeyText) : json(signed);
    }),
  ];
}

export const untrustedKeyText = 'its shares do not trust deploy.key, so it cannot sign images';
