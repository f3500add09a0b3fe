// The routes for pairs of sites.
import { randomBytes } from 'node:crypto';
import { fields, flag, list, nullable, optional, text, whole } from '../../base/checks.ts';
import { isObject, type Json } from '../../base/json.ts';
import { siteNamePattern } from '../../datacenters/report.ts';
import { failable, type HttpReply, json, problem, type Route } from '../../http/route.ts';
import type { Records } from '../certificates/catalog.ts';
import { openCredentials, sealCredentials } from '../model/credentials.ts';
import { plainNamePattern } from '../model/names.ts';
import { type PartnerAnswer, type PartnerChange, type StandbysView, standbyPath } from '../model/standby-view.ts';
import { sitePath } from '../storage/replication/site-channel.ts';
import { encryptedRoute } from '../storage/replication/wire.ts';
import { partnersKind, readPartners } from './partners.ts';
import { type VolumeCall, volumeCalls } from './protocol.ts';

export interface StandbyRouteOptions {
  readonly records: Pick<Records, 'all' | 'set'>;
  readonly secretsKeyFile: string;
  readonly publicKey: () => string | null;
  readonly here: () => string | null;
  /** That of the leader. */
  readonly view: () => Promise<StandbysView | null>;
  /** Null unless this host leads. */
  readonly ownView: () => StandbysView | null;
  readonly send: (site: string, call: VolumeCall, body: Json) => Promise<HttpReply>;
}

export const leaderViewPath = '/v1/peer/standby';

const isChange = fields({
  site: text(siteNamePattern),
  key: optional(text(/^[0-9a-f]{64}$/)),
  newKey: flag,
  showKey: flag,
  remove: flag,
  apps: optional(nullable(list(text(plainNamePattern)))),
  spaceBytes: optional(nullable(whole(1))),
  mbit: optional(nullable(whole(1))),
});

export function standbyRoutes(options: StandbyRouteOptions): readonly Route[] {
  const answer = (view: StandbysView | null): HttpReply =>
    view === null ? problem(503, 'no leader answers') : json(view);
  return [
    {
      method: 'GET',
      path: standbyPath,
      access: 'read',
      summary: 'the sites that may keep a standby here, and the state of each app that has one',
      handle: async () => answer(await options.view()),
    },
    {
      method: 'POST',
      path: standbyPath,
      access: 'admin',
      summary:
        '{"site", "key"?, "newKey"?, "showKey"?, "apps"?, "spaceBytes"?, "mbit"?, "remove"?} → accepts another site for standbys',
      handle: failable(async ({ body }) =>
        isChange(body)
          ? change(options, body as unknown as PartnerChange)
          : problem(
              400,
              'site is the name of a site, key has 64 hex digits, apps lists names, and spaceBytes and mbit are whole numbers from 1',
            ),
      ),
    },
    {
      method: 'GET',
      path: leaderViewPath,
      access: 'cluster',
      summary: 'the state of the standbys, for the other agents',
      handle: () => answer(options.ownView()),
    },
    encryptedRoute(sitePath, 'a request about a copy, which the leader passes on to another site', ({ body }) => {
      const { site, call, body: passed = null } = isObject(body) ? body : {};
      const known = volumeCalls.find((each) => each === call);
      return known === undefined
        ? problem(400, 'the body is {site, call, body}')
        : options.send(String(site), known, passed);
    }),
  ];
}

async function change(options: StandbyRouteOptions, wish: PartnerChange): Promise<HttpReply> {
  const { records, secretsKeyFile } = options;
  const { site } = wish;
  const [here, publicKey, before] = [options.here(), options.publicKey(), readPartners(records).get(site)];
  if (wish.remove) {
    if (before === undefined) return problem(404, `this site has not accepted ${site}`);
    await records.set({ [`${partnersKind}/${site}`]: null });
    return json({});
  }
  if (here === null) return problem(409, 'this cluster is no site yet. Link it first: stellwerk sites name NAME');
  if (here === site) return problem(400, `this cluster is the site ${site} itself; name the other one`);
  if (publicKey === null) return problem(409, 'this host is not set up for apps (stellwerk setup)');
  const created =
    wish.key === undefined && (before === undefined || wish.newKey) ? randomBytes(32).toString('hex') : undefined;
  const key = wish.key ?? created;
  const { sealed: former = '', ...kept } = before ?? {};
  const { apps = before?.apps, spaceBytes = before?.spaceBytes, mbit = before?.mbit } = wish;
  const limits = { ...(apps && { apps }), ...(spaceBytes && { spaceBytes }), ...(mbit && { mbit }) };
  const sealed = key === undefined ? former : sealCredentials('standby', key, publicKey);
  if (key !== undefined || JSON.stringify(limits) !== JSON.stringify(kept))
    await records.set({ [`${partnersKind}/${site}`]: { ...limits, sealed } });
  const shown = created ?? (wish.showKey && openCredentials('standby', sealed, secretsKeyFile));
  return json({ here, site, ...limits, ...(shown && { key: shown }) } satisfies PartnerAnswer);
}
