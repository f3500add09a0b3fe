// The routes for pairs of sites.
import { randomBytes } from 'node:crypto';
import { openCredentials, sealCredentials } from '../../../apps/model/credentials.ts';
import type { Records } from '../../../apps/model/records.ts';
import type { StandbysView } from '../../../apps/model/standby-view.ts';
import type { Json } from '../../../base/json.ts';
import { type ReplyOf, type RequestTo, route } from '../../../http/implement.ts';
import { json, problem, type Reply, type Route } from '../../../http/route.ts';
import { standbyContract as contract } from './contract.ts';
import type { VolumeCall } from './messages.ts';
import { partnerRecords, standbyCredentials } from './records.ts';

export interface StandbyRouteOptions {
  readonly records: Pick<Records, 'all' | 'set'>;
  readonly secretsKeyFile: string;
  readonly publicKey: () => string | null;
  readonly here: () => string | null;
  /** That of the leader. */
  readonly view: () => Promise<StandbysView | null>;
  /** Null unless this host leads. */
  readonly ownView: () => StandbysView | null;
  readonly send: (site: string, call: VolumeCall, body: Json) => Promise<Reply<never>>;
}

export function standbyRoutes(options: StandbyRouteOptions): readonly Route[] {
  const answer = (view: StandbysView | null): Reply<StandbysView> =>
    view === null ? problem(503, 'no leader answers') : json(view);
  return [
    route(contract, 'GET /v1/standby', async () => answer(await options.view())),
    route(contract, 'POST /v1/standby', ({ body }) => change(options, body)),
    route(contract, 'GET /v1/peer/standby', () => answer(options.ownView())),
    route(contract, 'POST /v1/peer/standby-copy', ({ encrypted, body: { site, call, body = null } }) =>
      encrypted ? options.send(site, call, body) : problem(403, 'volumes travel only over TLS'),
    ),
  ];
}

async function change(
  options: StandbyRouteOptions,
  wish: RequestTo<typeof contract, 'POST /v1/standby'>['body'],
): Promise<ReplyOf<typeof contract, 'POST /v1/standby'>> {
  const { records, secretsKeyFile } = options;
  const { site } = wish;
  const [here, publicKey, before] = [options.here(), options.publicKey(), partnerRecords.all(records).get(site)];
  if (wish.remove) {
    if (before === undefined) return problem(404, `this site has not accepted ${site}`);
    await records.set(partnerRecords.change(site, null));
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
  const sealed = key === undefined ? former : sealCredentials(standbyCredentials, key, publicKey);
  if (key !== undefined || JSON.stringify(limits) !== JSON.stringify(kept))
    await records.set(partnerRecords.change(site, { ...limits, sealed }));
  const shown = created ?? (wish.showKey && openCredentials(standbyCredentials, sealed, secretsKeyFile));
  return json({ here, site, ...limits, ...(shown && { key: shown }) });
}
