// The routes of the builder itself.
import {
  type BuilderSettings,
  type BuilderView,
  builderPath,
  builderRecord,
  signPath,
} from '../../apps/builder/api.ts';
import { errorText } from '../../base/error-text.ts';
import { isObject, type Json } from '../../base/json.ts';
import { failable, json, problem, type Route } from '../../http/route.ts';
import type { DeployAuthority } from '../access/deploy-key.ts';
import type { RecordStore } from '../records/store.ts';
import type { BuilderHosts } from './hosts.ts';
import { signingRefusal } from './rights.ts';
import { changedSettings, settingsIn } from './settings.ts';

export interface SettingsRouteOptions {
  readonly records: Pick<RecordStore, 'get' | 'set' | 'refresh'>;
  readonly hosts: Pick<BuilderHosts, 'all'>;
  signer(): DeployAuthority['sign'];
  wallMs(): number;
}

export function settingsRoutes({ records, hosts, signer, wallMs }: SettingsRouteOptions): readonly Route[] {
  const settings = () => settingsIn(records.get(builderRecord));
  const view = async (): Promise<BuilderView> => ({ settings: settings(), hosts: await hosts.all() });
  return [
    {
      ...{ method: 'GET', path: builderPath, access: 'read', unshared: true },
      summary: 'the settings of the builder, and which hosts can build',
      handle: async () => json(await view()),
    },
    {
      ...{ method: 'POST', path: builderPath, access: 'admin' },
      summary: 'changes the given settings of the builder',
      handle: failable(async ({ body }) => {
        let changed: BuilderSettings;
        await records.refresh();
        try {
          changed = changedSettings(settings(), body);
        } catch (error) {
          return problem(400, errorText(error));
        }
        await records.set({ [builderRecord]: { ...changed } as Json }, 'derived');
        return json(await view());
      }),
    },
    {
      ...{ method: 'POST', path: signPath, access: 'act', byRole: true },
      summary: 'signs an upload of a running build',
      handle({ grant, body }) {
        if (grant?.build === undefined) return problem(403, 'only a running build gets a signature');
        const text = isObject(body) && typeof body.text === 'string' ? body.text : '';
        const refusal = signingRefusal(grant.build, text, wallMs());
        if (refusal !== null) return problem(403, refusal);
        const signed = signer()?.(text);
        return signed === undefined ? problem(409, untrustedKeyText) : json(signed);
      },
    },
  ];
}

export const untrustedKeyText = 'its shares do not trust deploy.key, so it cannot sign images';
