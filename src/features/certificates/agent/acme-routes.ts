import { randomUUID } from 'node:crypto';
import type { Records } from '../../../apps/model/records.ts';
import { redactCredentials } from '../../../base/credentials.ts';
import { utcText } from '../../../base/time-text.ts';
import { type RequestTo, route } from '../../../http/implement.ts';
import { json, RequestFailure, type Route } from '../../../http/route.ts';
import { dnsProviderRecords } from '../../ingress/records.ts';
import { type AcmeView, acmeCredentials, type OrderView, type RenewAnswer } from '../acme-api.ts';
import { certificatesContract as contract } from '../contract.ts';
import type { Choice } from '../decide.ts';
import { accountRecords, bindingName, providerRecords, requestRecords } from '../records.ts';
import { openRequest, type Provider, providerOf, requestName, settingsStamp } from '../settings.ts';
import type { OrdererOptions } from './orderer.ts';
import { heldUntil, type Load, loadOf } from './pace.ts';

interface RouteOptions
  extends Pick<
    OrdererOptions,
    'settings' | 'entries' | 'shared' | 'choices' | 'account' | 'secretsKeyFile' | 'nowMs' | 'peers'
  > {
  readonly records: Records;
  /** Why no order for this domain can begin. */
  readonly whyNotOrdered: (domain: string) => string | null;
}

type Body<N extends keyof typeof contract> = RequestTo<typeof contract, N>['body'];

export function acmeRoutes(options: RouteOptions): readonly Route[] {
  const view = () => json(viewOf(options));
  return [
    route(contract, 'GET /v1/acme', view),
    route(contract, 'POST /v1/acme/renew', async ({ body }) => json(await renew(body.domain, options))),
    route(contract, 'POST /v1/acme/dns', ({ body }) => setProvider(body, options).then(view)),
    route(contract, 'POST /v1/acme/binding', ({ body }) => setBinding(body, options).then(view)),
  ];
}

function viewOf(options: RouteOptions): AcmeView {
  const host = options.settings();
  const { binding, providers } = options.shared();
  const load = currentLoad(options);
  const ordered = options.choices().filter(({ source, wildcard }) => source === 'acme' && wildcard === undefined);
  return {
    authority: host?.acme?.url ?? null,
    publicKey: host?.secrets_key ?? null,
    binding: binding && { authority: binding.authority, keyId: binding.keyId },
    providers: providers.map(({ sealed: _sealed, ...rest }) => rest),
    certificates: ordered.map((choice) => orderView(choice, load, options)),
  };
}

function currentLoad({ entries, settings, nowMs }: RouteOptions): Load {
  return loadOf(entries().values(), settings()?.acme?.url ?? '', nowMs());
}

function orderView({ domain, entry = { domain } }: Choice, load: Load, options: RouteOptions): OrderView {
  const [settings, nowMs] = [options.shared(), options.nowMs()];
  const { issued, failure, order } = entry;
  const obstacle = options.whyNotOrdered(domain);
  const isRequested = openRequest(entry, settings, nowMs) !== null;
  const hasFailed = failure?.settings === settingsStamp(domain, load.authority, settings);
  const isWanted = failure === undefined ? issued === undefined || order !== undefined : !hasFailed;
  const held = heldUntil(entry, load, isRequested);
  return {
    domain,
    provider: providerOf(domain, settings.providers)?.code ?? null,
    notAfter: issued?.notAfter ?? null,
    renewAt: entry.renewal?.at ?? null,
    isOrdering: obstacle === null && (isRequested || isWanted),
    heldUntil: held > nowMs ? held : null,
    answered: entry.answered ?? null,
    problem: obstacle ?? failure?.text ?? null,
  };
}

async function renew(asked: string, options: RouteOptions): Promise<RenewAnswer> {
  const [settings, nowMs] = [options.shared(), options.nowMs()];
  const choice = options.choices().find(({ domain }) => domain === asked);
  if (choice === undefined) throw new RequestFailure(404, `no app has the domain ${asked} with tls: auto`);
  if (choice.source === 'own')
    throw new RequestFailure(
      409,
      `${asked} uses a certificate of your own: stellwerk certificates add ${asked} CERT KEY`,
    );
  const domain = choice.wildcard ?? asked;
  const obstacle = options.whyNotOrdered(domain);
  if (obstacle !== null) throw new RequestFailure(409, `${domain} cannot be ordered: ${obstacle}`);
  const entry = options.entries().get(domain) ?? { domain };
  const open = openRequest(entry, settings, nowMs);
  if (open !== null) return { domain, request: open.id };
  const until = heldUntil(entry, currentLoad(options), true);
  if (until > nowMs) {
    const last = entry.failure === undefined ? '' : `; ${entry.failure.text}`;
    throw new RequestFailure(409, `the authority allows no order before ${utcText(until)}${last}`);
  }
  const id = randomUUID();
  await options.records.set(
    requestRecords.change(requestName(domain, settings, Math.random()), { domain, id, at: nowMs }),
  );
  return { domain, request: id };
}

async function setProvider(body: Body<'POST /v1/acme/dns'>, options: RouteOptions): Promise<undefined> {
  const { records, shared } = options;
  const { code } = body;
  const others = shared().providers.filter((each) => each.code !== code);
  if (body.remove === true) {
    if (others.length === shared().providers.length) throw new RequestFailure(404, `${code} is not configured`);
    return void (await records.set(providerRecords.change(code, null)));
  }
  const { fromIngress, zones, resolvers, propagationMs, sealed } = body;
  const lender = fromIngress ? dnsProviderRecords.all(records).get(code) : undefined;
  if (fromIngress && lender === undefined)
    throw new RequestFailure(409, `"stellwerk ingress dns" has no provider ${code}; give --credentials instead`);
  const provider = { code, names: body.names ?? lender?.names ?? [], zones, resolvers, propagationMs };
  if (provider.names.length + provider.zones.length === 0) throw new RequestFailure(400, 'expected names or zones');
  for (const other of others) {
    const [taken] = (['names', 'zones'] as const).flatMap((key) =>
      provider[key].filter((one) => other[key].includes(one)),
    );
    if (taken !== undefined)
      throw new RequestFailure(
        409,
        `${taken} belongs to ${other.code}; first run: stellwerk acme dns ${other.code} --remove`,
      );
  }
  const isBuiltIn = fromIngress || ((await checkCredentials({ code, sealed }, options)) && !body.lego);
  const credentials = fromIngress ? { fromIngress } : { sealed };
  await records.set(providerRecords.change(code, { ...provider, ...credentials, ...(isBuiltIn && { isBuiltIn }) }));
}

/** Returns whether the agent can use them without lego. */
async function checkCredentials(
  { code, sealed }: Pick<Provider, 'code' | 'sealed'>,
  { secretsKeyFile }: RouteOptions,
): Promise<boolean> {
  const { checkedVariables, suitsBuiltIn } = await import('../../ingress/dns/credentials.ts');
  const { openCredentials } = await import('../../../apps/model/credentials.ts');
  try {
    const text = openCredentials(acmeCredentials, sealed, secretsKeyFile);
    return suitsBuiltIn(code, code === 'hook' && text === '{}' ? {} : checkedVariables(text));
  } catch (error) {
    throw new RequestFailure(400, (error as Error).message);
  }
}

/** Creates the account at once, so that a wrong key is never stored. */
async function setBinding(body: Body<'POST /v1/acme/binding'>, options: RouteOptions): Promise<undefined> {
  if (body.remove === true) return void (await options.records.set(accountRecords.change(bindingName, null)));
  const { keyId, sealed } = body;
  const { url, roots } = options.settings()?.acme ?? {};
  const account = options.account();
  if (url === undefined || account === null)
    throw new RequestFailure(409, 'this host has no certificate authority (stellwerk setup --acme URL HOST…)');
  const binding = { authority: url, keyId, sealed };
  const { connectTo } = await import('./order.ts');
  await connectTo({ ...options, url, rootsFile: roots, account, mayContinue: () => true }, { binding }).catch(
    (error: Error) => {
      throw new RequestFailure(
        400,
        `nothing was changed, because no account was created: ${redactCredentials(error.message)}`,
      );
    },
  );
  await options.records.set(accountRecords.change(bindingName, binding));
}
